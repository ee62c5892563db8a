// All GPU kernels as one translation unit. build/gpu.zig compiles it to an image for each AMD (HIP) and NVIDIA (PTX)
// target; the tests compile it for the host (tests/fake/emulator.h).
#include "llm/hip/gpu/kernels/product.h"
#include "llm/hip/gpu/kernels/rows.h"
#include "llm/hip/gpu/kernels/elements.h"
#include "llm/hip/gpu/kernels/fused.h"
#include "llm/hip/gpu/kernels/weights.h"
#include "llm/hip/gpu/kernels/answer.h"
#include "llm/hip/gpu/kernels/tiles.h"
#include "llm/hip/gpu/kernels/int8_product.h"
#include "llm/hip/gpu/kernels/transpose.h"
#include "llm/hip/gpu/kernels/attend.h"
#include "llm/hip/gpu/kernels/experts.h"
#include "llm/hip/gpu/kernels/recurrence.h"
