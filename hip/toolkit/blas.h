// Parts that the products and level 1 of BLAS share: the types of elements, scalars, and launches of blas_kernels.inc.
#ifndef HIP_TOOLKIT_BLAS_H
#define HIP_TOOLKIT_BLAS_H

#include "hip/toolkit/include/mycel_library_calls.h"
#include "hip/toolkit/library.h"

struct blas_type {
    enum mycel_blas_type part;  // of a real or an imaginary part
    uint32_t parts, size;       // the latter in bytes of an element; 0: the type isn't offered
};
struct blas_type blas_type_of(int type);
const char *blas_arithmetic_of(int type);  // its name in C

// Both copy to or from the device if the handle says so, and return an enum mycel_blas_status.
int blas_read_scalar(const struct mycel_blas_handle *handle, int type, const void *at, double parts[2]);
int blas_write_scalar(const struct mycel_blas_handle *handle, int type, void *at, const double parts[2]);

struct library_launch blas_launch(const char *caller, const char *kernel);
int blas_run(struct library_launch *l);  // returns an enum mycel_blas_status
// The accessed bytes around an element, from which `count` axes lead on, each of some length with its step.
struct library_pointer blas_pointer(const char *name, uintptr_t address, uint32_t size, int count,
                                    const int64_t *lengths, const int64_t *steps);
// BLAS names a vector with a negative increment by its last element. Returns the first one's address.
uintptr_t blas_first_element(uintptr_t named, int64_t length, int64_t step, uint32_t size);

#endif
