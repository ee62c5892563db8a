// Translation of a program's addresses on a GPU. An array's copy can't lie at the address that the program knows, since
// the host has that. So a kernel that follows or stores pointers computes with the program's addresses, and each access
// adds the distance to the copy, which the address table has (address_table.h). Pointers then have the same bits on all
// devices, however they are copied. Rewriting pointers in the data would need to know where they are. Pure; any thread.
//
// The distance is looked up once for each *base*: the pointer from which an access steps by indices. An address that
// has no row stays as it is: one of shared or a thread's memory, of the image, or a wrong one, at which the GPU faults.
#ifndef HIP_USER_PASSES_TRANSLATION_H
#define HIP_USER_PASSES_TRANSLATION_H

#include "hip/user/formats/bundle.h"

// Rewrites the entry of an optimised module for a GPU; the caller frees the text. It needs the optimiser again.
// NO_MEMORY.
CORE_MUST_USE enum core_err kernel_translation_add(struct slice module, struct slice *text);
CORE_MUST_USE enum core_err kernel_translation_add_with_zones(struct slice module, struct slice *text);

#endif
