#include "go_asm.h"
#include "textflag.h"

// The number of ones in each number from 0 to 15.
DATA ones<>+0(SB)/8, $0x0302020102010100
DATA ones<>+8(SB)/8, $0x0403030203020201
GLOBL ones<>(SB), RODATA|NOPTR, $16

// The places of four times three bytes in four 32-bit words. 0x80 stands for a zero.
DATA triples<>+0(SB)/8, $0x8005040380020100
DATA triples<>+8(SB)/8, $0x800b0a0980080706
GLOBL triples<>(SB), RODATA|NOPTR, $16

// The places of the three low bytes of four 32-bit words.
DATA lowBytes<>+0(SB)/8, $0x0908060504020100
DATA lowBytes<>+8(SB)/8, $0x808080800e0d0c0a
GLOBL lowBytes<>(SB), RODATA|NOPTR, $16

// FILL sets each 32-bit word of y to a constant. x is the lower half of y.
#define FILL(value, x, y) \
	MOVL         $value, AX \
	VMOVD        AX, x      \
	VPBROADCASTD x, y

// COUNT sets each byte of y to the number of ones in a byte at off(SI). It looks up both halves of
// the byte in the table Y8. Y9 has the mask for a half.
#define COUNT(off, y) \
	VMOVDQU off(SI), y \
	VPSRLW  $4, y, Y4  \
	VPAND   Y9, y, y   \
	VPAND   Y9, Y4, Y4 \
	VPSHUFB y, Y8, y   \
	VPSHUFB Y4, Y8, Y4 \
	VPADDB  Y4, y, y

// TOTAL sets AX to the total of the four sums in Y11.
#define TOTAL \
	VEXTRACTI128 $1, Y11, X0 \
	VPADDQ       X11, X0, X0 \
	VMOVQ        X0, AX      \
	VPEXTRQ      $1, X0, BX  \
	ADDQ         BX, AX

// func onesCountAVX2(b *byte, n int) int64
TEXT ·onesCountAVX2(SB), NOSPLIT, $0-24
	MOVQ           b+0(FP), SI
	MOVQ           n+8(FP), CX
	VBROADCASTI128 ones<>(SB), Y8
	FILL(0x0f0f0f0f, X9, Y9)
	VPXOR          Y10, Y10, Y10 // zero
	VPXOR          Y11, Y11, Y11 // four sums

round:
	COUNT(0, Y0)
	COUNT(32, Y1)
	COUNT(64, Y2)
	COUNT(96, Y3)
	VPADDB  Y1, Y0, Y0
	VPADDB  Y3, Y2, Y2
	VPADDB  Y2, Y0, Y0
	VPSADBW Y10, Y0, Y0
	VPADDQ  Y0, Y11, Y11
	ADDQ    $const_block, SI
	SUBQ    $const_block, CX
	JNZ     round

	TOTAL
	MOVQ AX, ret+16(FP)
	VZEROUPPER
	RET

// func onesCountAVX512(b *byte, n int) int64
TEXT ·onesCountAVX512(SB), NOSPLIT, $0-24
	MOVQ   b+0(FP), SI
	MOVQ   n+8(FP), CX
	VPXORQ Z11, Z11, Z11 // eight sums

round:
	VPOPCNTQ (SI), Z0
	VPOPCNTQ 64(SI), Z1
	VPADDQ   Z1, Z0, Z0
	VPADDQ   Z0, Z11, Z11
	ADDQ     $const_block, SI
	SUBQ     $const_block, CX
	JNZ      round

	VEXTRACTI64X4 $1, Z11, Y0
	VPADDQ        Y0, Y11, Y11
	TOTAL
	MOVQ          AX, ret+16(FP)
	VZEROUPPER
	RET

// PART combines 32 bytes of x (SI) and y (DX), flips the bits that Y8 has, and writes to dst (DI).
#define PART(op, off) \
	VMOVDQU off(DX)(BX*1), Y0     \
	op      off(SI)(BX*1), Y0, Y0 \
	VPXOR   Y8, Y0, Y0            \
	VMOVDQU Y0, off(DI)(BX*1)

// COMBINE combines CX bytes and returns.
#define COMBINE(label, op) \
label:                     \
	PART(op, 0)            \
	PART(op, 32)           \
	PART(op, 64)           \
	PART(op, 96)           \
	ADDQ $const_block, BX  \
	CMPQ BX, CX            \
	JB   label             \
	VZEROUPPER             \
	RET

// func combineAVX2(op Op, dst, x, y *byte, n int)
TEXT ·combineAVX2(SB), NOSPLIT, $0-40
	MOVQ     op+0(FP), AX
	MOVQ     dst+8(FP), DI
	MOVQ     x+16(FP), SI
	MOVQ     y+24(FP), DX
	MOVQ     n+32(FP), CX
	XORQ     BX, BX
	VPXOR    Y8, Y8, Y8
	CMPQ     AX, $const_And
	JEQ      and
	CMPQ     AX, $const_Or
	JEQ      or
	CMPQ     AX, $const_Xor
	JEQ      xor
	CMPQ     AX, $const_AndNot
	JEQ      andNot
	VPCMPEQB Y8, Y8, Y8 // Nor is Or with all bits flipped

	COMBINE(or, VPOR)
	COMBINE(and, VPAND)
	COMBINE(xor, VPXOR)
	COMBINE(andNot, VPANDN)

// SIX moves one of the four numbers in each word of Y0 to its own byte, and adds the byte to Y1.
#define SIX(shift, mask) \
	VPSLLD $shift, Y0, Y2 \
	VPAND  mask, Y2, Y2   \
	VPOR   Y2, Y1, Y1

// func maxSixesAVX2(dst, packed *byte, rounds int)
TEXT ·maxSixesAVX2(SB), NOSPLIT, $0-24
	MOVQ           dst+0(FP), DI
	MOVQ           packed+8(FP), SI
	MOVQ           rounds+16(FP), CX
	VBROADCASTI128 triples<>(SB), Y7
	FILL(0x3f, X8, Y8)
	VPSLLD         $8, Y8, Y9
	VPSLLD         $16, Y8, Y10
	VPSLLD         $24, Y8, Y11

round:
	VMOVDQU     (SI), X0
	VINSERTI128 $1, 12(SI), Y0, Y0
	VPSHUFB     Y7, Y0, Y0
	VPAND       Y8, Y0, Y1
	SIX(2, Y9)
	SIX(4, Y10)
	SIX(6, Y11)
	VPMAXUB     (DI), Y1, Y1
	VMOVDQU     Y1, (DI)
	ADDQ        $24, SI
	ADDQ        $32, DI
	DECQ        CX
	JNZ         round

	VZEROUPPER
	RET

// func packSixesAVX2(packed, src *byte, rounds int)
TEXT ·packSixesAVX2(SB), NOSPLIT, $0-24
	MOVQ           packed+0(FP), DI
	MOVQ           src+8(FP), SI
	MOVQ           rounds+16(FP), CX
	VBROADCASTI128 lowBytes<>(SB), Y7
	FILL(0x40014001, X8, Y8)          // joins two bytes: x + y<<6
	FILL(0x10000001, X9, Y9)          // joins two 16-bit words: x + y<<12

round:
	VPMADDUBSW   (SI), Y8, Y0
	VPMADDWD     Y9, Y0, Y0
	VPSHUFB      Y7, Y0, Y0
	VMOVDQU      X0, (DI)
	VEXTRACTI128 $1, Y0, 12(DI)
	ADDQ         $32, SI
	ADDQ         $24, DI
	DECQ         CX
	JNZ          round

	VZEROUPPER
	RET
