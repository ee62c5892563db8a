/* The PTX of hip/arrays/gpus/gpu_helpers.hip as a text, for libmycel. */
.section .rodata
.globl mycel_helpers_ptx
.hidden mycel_helpers_ptx
mycel_helpers_ptx: .incbin "gpu_helpers.ptx"
.byte 0
.section .note.GNU-stack,"",%progbits
