// cuBLAS: products, gemv and level 1.
#pragma once
#pragma GCC system_header

#include <cuda_runtime_api.h>
#ifdef __cplusplus
#include <cuComplex.h>
#include <cuda_bf16.h>
#include <cuda_fp16.h>
#define MYCEL_BLAS_H __half
#else
#define MYCEL_BLAS_H void
#endif

#define CUBLAS_API_H_  // NVIDIA's samples test it
#define CUBLAS_V2_H_
#define CUBLAS_VER_MAJOR 12
#define CUBLAS_VER_MINOR 0
#define CUBLAS_VER_PATCH 0
#define CUBLAS_VERSION   120000

#define MYCEL_BLAS(name)          cublas##name
#define MYCEL_NAMED(name)         CUBLAS_##name
#define MYCEL_BLAS_PREFIX         "CUBLAS_"
#include "mycel_blas.h"

typedef cudaDataType cublasDataType_t;
typedef cublasStatus_t cublasStatus;

#ifdef MYCEL_EXTRA_NAMES
#include <mycel_extra/cublas.h>
#endif
