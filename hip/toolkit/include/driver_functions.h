// NVIDIA's helpers for the runtime's structs are among the runtime's own declarations.
#pragma once
#include <cuda_runtime_api.h>
