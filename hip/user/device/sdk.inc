// What the headers of libraries stand on, also in a file without kernels: the marks for functions, and vector types.
#pragma once
#ifndef MYCEL_WHOLE
#include "mycel_api_cuda.h"
#endif
