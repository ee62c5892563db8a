#include "tools/cc/libraries.h"

#include <ctype.h>
#include <string.h>

#include "tools/cc/words.h"
#include "tools/cli/verbs.h"

const char cc_shared_libraries[] =
    "cudart cuda cublas cublasLt curand cufft cufftw cusparse cusolver cudnn nvrtc nvJitLink nvjpeg nvidia-ml "
    "nvToolsExt nppc nppial nppicc nppidei nppif nppig nppim nppist nppisu nppitc npps "
    "amdhip64 hipblas hiprand rocblas rocrand hipfft hipsparse hipsolver hiprtc roctx64 roctracer64";
const char cc_static_libraries[] = "cudart_static cudadevrt culibos cublas_static cublasLt_static curand_static "
                                   "cufft_static cusparse_static cusolver_static mycel_cudart";

// Those that have no file in the toolkit's folder. OpenMP's runtime is chosen by the driver.
static const char others[] = "cublas* cufft* curand* cusparse* cusolver* cudnn* cutensor* npp* nvrtc* nvJitLink* nccl* "
                             "hipblas* hipfft* hiprand* hiprtc* hipsparse* hipsolver* rocfft rocsparse rocsolver rccl "
                             "MIOpen rocprofiler-sdk-roctx gomp omp";

// `names` are patterns for functions, types and headers.
static const struct {
    const char *feature, *names;
} missing[] = {
    {"cuDNN", "cudnn* CUDNN_*"},
    {"cuSPARSE", "cusparse* CUSPARSE_* hipsparse* rocsparse*"},
    {"cuFFT", "cufft* CUFFT_* hipfft* rocfft*"},
    {"cuSOLVER", "cusolver* hipsolver* rocsolver*"},
    {"cuBLASLt", "cublasLt* CUBLASLT_* hipblasLt* hipblaslt"},
    {"NCCL", "nccl* rccl*"},
    {"NPP", "npp[is]* npp Npp[0-9i]*"},
    {"compiling at run time (NVRTC)", "nvrtc* hiprtc*"},
    {"most of NVML", "nvml[A-Z]* NVML_*"},
    {"sharing memory with graphics", "cudaGraphics* hipGraphics* cudaGL* cuda_gl_interop hip_gl_interop"},
    {"work in graphs", "cudaGraph[!i]* cudaGraphI* hipGraph[!i]* cudaStream*Capture* hipStream*Capture*"},
    {"the driver's API", "cuInit cuCtx* cuDevice* cuModule* cuMem* cuLaunch* cuStream* cuEvent* cuFunc* cuGetError* "
                         "cuDriver* CUresult CUdevice* CUcontext CUmodule CUfunction CUstream hipModule*"},
    {"this construct of OpenMP", "__kmpc_*"},
};

bool cc_library_is_ours(const char *name)
{
    return cc_fits(name, cc_shared_libraries) || cc_fits(name, cc_static_libraries) || cc_fits(name, others);
}

// Clang and the linkers put a name behind a quote, or behind "symbol: ".
static size_t find_name(const char **line, size_t size, const char *names)
{
    for (const char *at = *line, *end = at + size; at < end; at++) {
        if (*at != '\'' && *at != '`' && strncmp(at, ": ", 2) != 0) continue;
        const char *name = at + 1 + (*at == ':');
        size_t length = 0;
        while (isalnum((unsigned char)name[length]) || name[length] == '_') length++;
        if (cc_start_fits(name, length, names)) return *line = name, length;
    }
    return 0;
}

void cc_name_missing_feature(struct call *call, const char *messages)
{
    for (size_t i = 0; messages && i < sizeof missing / sizeof *missing; i++) {
        size_t length = 0;
        for (const char *line = messages, *end; *line && !length; line = end + (*end != 0)) {
            end = strchrnul(line, '\n');
            const char *at = memmem(line, (size_t)(end - line), "error: ", strlen("error: "));
            if (!at) at = memmem(line, (size_t)(end - line), "undefined ", strlen("undefined "));
            if (at && (length = find_name(&at, (size_t)(end - at), missing[i].names)))
                output_note(&call->out, "%.*s: %s isn't offered.", (int)length, at, missing[i].feature);
        }
    }
}
