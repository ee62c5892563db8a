// Programs that draw nothing include it, too. A call into it fails the build by name.
#include <cuda_runtime.h>
