// hipBLAS: products, gemv and level 1.
#pragma once
#pragma GCC system_header

#include <hip/hip_runtime_api.h>
#ifdef __cplusplus
#include <hip/hip_complex.h>
#endif

typedef unsigned short hipblasHalf;
#define MYCEL_BLAS_H              hipblasHalf
#define MYCEL_BLAS(name)          hipblas##name
#define MYCEL_NAMED(name)         HIPBLAS_##name
#define MYCEL_BLAS_PREFIX         "HIPBLAS_"
#include "../mycel_blas.h"

typedef MYCEL_BLAS_C hipblasComplex;
typedef MYCEL_BLAS_Z hipblasDoubleComplex;
typedef enum { MYCEL_DATA_TYPES(HIPBLAS), HIPBLAS_R_16B = HIPBLAS_R_16BF } hipblasDatatype_t;
#define hipblasStatusToString hipblasGetStatusName

#ifdef MYCEL_EXTRA_NAMES
typedef int64_t hipblasStride;
typedef int8_t hipblasInt8;
typedef struct hipblasBfloat16 { uint16_t data; } hipblasBfloat16;
#define HIPBLAS_XF32_XDL_MATH          HIPBLAS_TENSOR_OP_MATH
#define hipblasVersionMajor            2
#define hipblasVersionMinor            2
#define hipblasVersionPatch            0
#define hipblasGemmEx_v2               hipblasGemmEx
#define hipblasGemmBatchedEx_v2        hipblasGemmBatchedEx
#define hipblasGemmStridedBatchedEx_v2 hipblasGemmStridedBatchedEx
#endif
