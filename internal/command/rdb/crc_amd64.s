#include "go_asm.h"
#include "textflag.h"

// func foldBlocks(dst *[foldBlock]byte, crc uint64, b []byte, factors *[2]uint64)
TEXT ·foldBlocks(SB), NOSPLIT, $0-48
	MOVQ  b_base+16(FP), SI
	MOVQ  b_len+24(FP), CX
	MOVQ  factors+40(FP), AX
	MOVOU (AX), X3
	MOVQ  crc+8(FP), X1
	MOVOU (SI), X0
	PXOR  X1, X0
	SUBQ  $const_foldBlock, CX

round:
	ADDQ      $const_foldBlock, SI
	MOVOU     (SI), X2
	MOVO      X0, X1
	PCLMULQDQ $0x00, X3, X0
	PCLMULQDQ $0x11, X3, X1
	PXOR      X2, X0
	PXOR      X1, X0
	SUBQ      $const_foldBlock, CX
	JNZ       round

	MOVQ  dst+0(FP), DI
	MOVOU X0, (DI)
	RET
