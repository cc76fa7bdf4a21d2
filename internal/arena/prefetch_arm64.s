#include "textflag.h"

// func prefetch(p unsafe.Pointer, n int)
TEXT ·prefetch(SB), NOSPLIT, $0-16
	MOVD p+0(FP), R0
	MOVD n+8(FP), R1
loop:
	SUBS $1, R1, R1
	BLT  done
	PRFM (R0), PLDL1KEEP
	ADD  $64, R0, R0
	B    loop
done:
	RET

// func prefetchEach(p *uintptr, n, span int)
TEXT ·prefetchEach(SB), NOSPLIT, $0-24
	MOVD p+0(FP), R0
	MOVD n+8(FP), R1
	MOVD span+16(FP), R2
	LSR  $1, R2, R2
loop:
	SUBS $1, R1, R1
	BLT  done
	MOVD.P 8(R0), R3
	PRFM (R3), PLDL1KEEP
	ADD  R2, R3, R3
	PRFM (R3), PLDL1KEEP
	ADD  R2, R3, R3
	PRFM (R3), PLDL1KEEP
	B    loop
done:
	RET
