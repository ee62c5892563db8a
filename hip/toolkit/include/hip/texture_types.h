// These are among the runtime's own declarations.
#pragma once
#include <hip/hip_runtime_api.h>
