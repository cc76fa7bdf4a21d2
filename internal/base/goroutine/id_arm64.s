#include "textflag.h"

// func currentID() uint64
TEXT ·currentID(SB), NOSPLIT, $0-8
	MOVD g, ret+0(FP)
	RET
