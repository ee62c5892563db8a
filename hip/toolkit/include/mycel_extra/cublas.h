// Further names of cuBLAS for what mycel_blas.h has.
#pragma once
#pragma GCC system_header

#define CUBLAS_VER_BUILD 0
static inline size_t cublasGetCudartVersion(void) { return CUDART_VERSION; }
static inline cublasStatus_t cublasGetProperty(libraryPropertyType part, int *value)
{
    const int parts[] = {CUBLAS_VER_MAJOR, CUBLAS_VER_MINOR, CUBLAS_VER_PATCH};
    if (!value || (unsigned)part > PATCH_LEVEL) return CUBLAS_STATUS_INVALID_VALUE;
    *value = parts[part];
    return CUBLAS_STATUS_SUCCESS;
}

// Gauss's method allows less precision, which we never use.
#define cublasCgemm3m cublasCgemm
#define cublasZgemm3m cublasZgemm
#define cublasCgemm3mBatched cublasCgemmBatched
#define cublasCgemm3mStridedBatched cublasCgemmStridedBatched

#define CUBLAS_GEMM_ALGO1 ((cublasGemmAlgo_t)1)
#define CUBLAS_GEMM_ALGO2 ((cublasGemmAlgo_t)2)
#define CUBLAS_GEMM_ALGO3 ((cublasGemmAlgo_t)3)
#define CUBLAS_GEMM_ALGO4 ((cublasGemmAlgo_t)4)
#define CUBLAS_GEMM_ALGO5 ((cublasGemmAlgo_t)5)
#define CUBLAS_GEMM_ALGO6 ((cublasGemmAlgo_t)6)
#define CUBLAS_GEMM_ALGO7 ((cublasGemmAlgo_t)7)
#define CUBLAS_GEMM_ALGO8 ((cublasGemmAlgo_t)8)
#define CUBLAS_GEMM_ALGO9 ((cublasGemmAlgo_t)9)
#define CUBLAS_GEMM_ALGO10 ((cublasGemmAlgo_t)10)
#define CUBLAS_GEMM_ALGO11 ((cublasGemmAlgo_t)11)
#define CUBLAS_GEMM_ALGO12 ((cublasGemmAlgo_t)12)
#define CUBLAS_GEMM_ALGO13 ((cublasGemmAlgo_t)13)
#define CUBLAS_GEMM_ALGO14 ((cublasGemmAlgo_t)14)
#define CUBLAS_GEMM_ALGO15 ((cublasGemmAlgo_t)15)
#define CUBLAS_GEMM_ALGO16 ((cublasGemmAlgo_t)16)
#define CUBLAS_GEMM_ALGO17 ((cublasGemmAlgo_t)17)
#define CUBLAS_GEMM_ALGO18 ((cublasGemmAlgo_t)18)
#define CUBLAS_GEMM_ALGO19 ((cublasGemmAlgo_t)19)
#define CUBLAS_GEMM_ALGO20 ((cublasGemmAlgo_t)20)
#define CUBLAS_GEMM_ALGO21 ((cublasGemmAlgo_t)21)
#define CUBLAS_GEMM_ALGO22 ((cublasGemmAlgo_t)22)
#define CUBLAS_GEMM_ALGO1_TENSOR_OP ((cublasGemmAlgo_t)101)
#define CUBLAS_GEMM_ALGO2_TENSOR_OP ((cublasGemmAlgo_t)102)
#define CUBLAS_GEMM_ALGO3_TENSOR_OP ((cublasGemmAlgo_t)103)
#define CUBLAS_GEMM_ALGO4_TENSOR_OP ((cublasGemmAlgo_t)104)
#define CUBLAS_GEMM_ALGO5_TENSOR_OP ((cublasGemmAlgo_t)105)
#define CUBLAS_GEMM_ALGO6_TENSOR_OP ((cublasGemmAlgo_t)106)
#define CUBLAS_GEMM_ALGO7_TENSOR_OP ((cublasGemmAlgo_t)107)
#define CUBLAS_GEMM_ALGO8_TENSOR_OP ((cublasGemmAlgo_t)108)
#define CUBLAS_GEMM_ALGO9_TENSOR_OP ((cublasGemmAlgo_t)109)
#define CUBLAS_GEMM_ALGO10_TENSOR_OP ((cublasGemmAlgo_t)110)
#define CUBLAS_GEMM_ALGO11_TENSOR_OP ((cublasGemmAlgo_t)111)
#define CUBLAS_GEMM_ALGO12_TENSOR_OP ((cublasGemmAlgo_t)112)
#define CUBLAS_GEMM_ALGO13_TENSOR_OP ((cublasGemmAlgo_t)113)
#define CUBLAS_GEMM_ALGO14_TENSOR_OP ((cublasGemmAlgo_t)114)

#define cublasCreate_v2 cublasCreate
#define cublasDestroy_v2 cublasDestroy
#define cublasGetVersion_v2 cublasGetVersion
#define cublasSetWorkspace_v2 cublasSetWorkspace
#define cublasSetStream_v2 cublasSetStream
#define cublasGetStream_v2 cublasGetStream
#define cublasSetPointerMode_v2 cublasSetPointerMode
#define cublasGetPointerMode_v2 cublasGetPointerMode
#define cublasSgemm_v2 cublasSgemm
#define cublasDgemm_v2 cublasDgemm
#define cublasCgemm_v2 cublasCgemm
#define cublasZgemm_v2 cublasZgemm
#define cublasSgemv_v2 cublasSgemv
#define cublasDgemv_v2 cublasDgemv
#define cublasCgemv_v2 cublasCgemv
#define cublasZgemv_v2 cublasZgemv
#define cublasSaxpy_v2 cublasSaxpy
#define cublasDaxpy_v2 cublasDaxpy
#define cublasCaxpy_v2 cublasCaxpy
#define cublasZaxpy_v2 cublasZaxpy
#define cublasSscal_v2 cublasSscal
#define cublasDscal_v2 cublasDscal
#define cublasCscal_v2 cublasCscal
#define cublasZscal_v2 cublasZscal
#define cublasScopy_v2 cublasScopy
#define cublasDcopy_v2 cublasDcopy
#define cublasCcopy_v2 cublasCcopy
#define cublasZcopy_v2 cublasZcopy
#define cublasSswap_v2 cublasSswap
#define cublasDswap_v2 cublasDswap
#define cublasCswap_v2 cublasCswap
#define cublasZswap_v2 cublasZswap
#define cublasSdot_v2 cublasSdot
#define cublasDdot_v2 cublasDdot
#define cublasSger_v2 cublasSger
#define cublasDger_v2 cublasDger
#define cublasSrot_v2 cublasSrot
#define cublasDrot_v2 cublasDrot
#define cublasSrotg_v2 cublasSrotg
#define cublasDrotg_v2 cublasDrotg
#define cublasSrotm_v2 cublasSrotm
#define cublasDrotm_v2 cublasDrotm
#define cublasSasum_v2 cublasSasum
#define cublasDasum_v2 cublasDasum
#define cublasSnrm2_v2 cublasSnrm2
#define cublasDnrm2_v2 cublasDnrm2
#define cublasCdotu_v2 cublasCdotu
#define cublasZdotu_v2 cublasZdotu
#define cublasCdotc_v2 cublasCdotc
#define cublasZdotc_v2 cublasZdotc
#define cublasCgeru_v2 cublasCgeru
#define cublasZgeru_v2 cublasZgeru
#define cublasCgerc_v2 cublasCgerc
#define cublasZgerc_v2 cublasZgerc
#define cublasIsamax_v2 cublasIsamax
#define cublasIsamin_v2 cublasIsamin
#define cublasIdamax_v2 cublasIdamax
#define cublasIdamin_v2 cublasIdamin
#define cublasIcamax_v2 cublasIcamax
#define cublasIcamin_v2 cublasIcamin
#define cublasIzamax_v2 cublasIzamax
#define cublasIzamin_v2 cublasIzamin
#define cublasScasum_v2 cublasScasum
#define cublasDzasum_v2 cublasDzasum
#define cublasScnrm2_v2 cublasScnrm2
#define cublasDznrm2_v2 cublasDznrm2
#define cublasCsscal_v2 cublasCsscal
#define cublasZdscal_v2 cublasZdscal
#define cublasCsrot_v2 cublasCsrot
#define cublasZdrot_v2 cublasZdrot
