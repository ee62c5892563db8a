// File formats that people give as a kernel's input by mistake: their bytes aren't the numbers that they hold. Pure;
// any thread.
#ifndef HIP_USER_FORMATS_FORMATS_H
#define HIP_USER_FORMATS_FORMATS_H

#include "hip/user/formats/bundle.h"

// Names the format, such as "an .npz archive", if reading the file as raw elements of `type` would be a mistake; else
// NULL. For floats the content decides. Other types may be meant to read any file's bytes, so its name must agree.
const char *kernel_format_mistaken(const char *path, struct slice file, enum kernel_type type);

// Names a text, such as "UTF-16 text", whose characters are as wide as the integers of `type`; else NULL. The kernel
// may be meant to read these, so it is no certain mistake.
const char *kernel_format_doubtful(struct slice file, enum kernel_type type);

enum { KERNEL_DESCRIPTION_SIZE = 4096 };
// Copies the type from the header of a .npy file, such as "[('x', '<f4')]". False: it has none, or one of objects.
bool kernel_format_description(struct slice file, char text[KERNEL_DESCRIPTION_SIZE]);

#endif
