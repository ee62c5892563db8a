// File formats that people give as a kernel's input by mistake: their bytes aren't the numbers that they hold. Pure;
// any thread.
#ifndef HIP_USER_FORMATS_H
#define HIP_USER_FORMATS_H

#include "hip/user/bundle.h"

// Names the format, such as "an .npz archive", if reading the file as raw elements of `type` would be a mistake; else
// NULL. For floats the content decides. Other types may be meant to read any file's bytes, so its name must agree.
const char *kernel_format_mistaken(const char *path, struct slice file, enum kernel_type type);

#endif
