// Driver libraries: the files of NVIDIA's and AMD's drivers, which are found and loaded at run time. A loaded library
// stays until the process ends. Nothing here calls one. Any thread.
#ifndef HIP_GPU_DRIVER_LIBRARY_H
#define HIP_GPU_DRIVER_LIBRARY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { ROCM_PATH_SIZE = 512 };

// Loads the vendor's library for its table of calls, and returns a handle of dlopen. NULL: there is none, and `why`
// stays empty; or it can't be loaded, and `why` explains that.
void *driver_library_open(bool amd, char *why, size_t why_size);
// The library that this process has loaded as the vendor's driver, as a handle of dlopen; NULL: none yet.
void *driver_loaded(bool amd);
const char *driver_named_library(bool amd);  // by MYCEL_CUDA_LIBRARY or MYCEL_HIP_LIBRARY; NULL: none is
// A number that changes when the loaded library's file is replaced or deleted; 0: none is loaded.
uint64_t driver_file_stamp(bool amd);
// Patterns of the libraries that the driver opens by name when it needs them, such as its compiler; each comes after
// those that it needs. Ends with NULL.
const char *const *driver_companions(bool amd);
// Path of a ROCm library: in ROCM_PATH, or else in /opt/rocm; each also with its folders core-VERSION.
void driver_rocm_library(const char *name, char out[ROCM_PATH_SIZE]);

#endif
