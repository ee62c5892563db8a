// Structs in a kernel's arguments: their fields, and NumPy's record types, which must have the same layout. Pure; any
// thread.
#ifndef HIP_USER_FORMATS_RECORDS_H
#define HIP_USER_FORMATS_RECORDS_H

#include <stdio.h>

#include "hip/user/formats/launch.h"

struct kernel_record {
    const char *name;
    uint32_t size, count;               // bytes; fields
    const struct kernel_field *fields;  // by ascending offset
};

// The parameter's struct, which points into the signature. It has no fields if there is none, or they aren't known.
struct kernel_record kernel_record_of(const struct kernel_signature *s, uint32_t parameter);
// The field that covers a byte; NULL: it is padding.
const struct kernel_field *kernel_record_field(const struct kernel_record *r, uint64_t offset);
// The type of all its bytes, as for float4; KERNEL_OTHER if it has several, or padding.
enum kernel_type kernel_record_scalar(const struct kernel_record *r);
// Bytes of its smallest number; 0 if one isn't aligned.
uint32_t kernel_record_granule(const struct kernel_record *r);

// Compares it with a type as a .npy header describes it, such as "[('x', '<f4'), ('id', '<i4', (2,))]" or "'<c8'".
// `text` may go on behind that. Returns the description's length; 0: they differ, with `why`.
size_t kernel_record_compare(const struct kernel_record *r, const char *text, char why[KERNEL_WHY_SIZE]);
void kernel_record_describe(FILE *to, const struct kernel_record *r);  // in that form
bool kernel_record_is_half(const struct kernel_record *r);             // or a pair of them; their bits count as u16

#endif
