// cuFFT isn't offered. Many programs include its header and use nothing of it; any use fails the build by name.
#pragma once
#include <cuda_runtime_api.h>
