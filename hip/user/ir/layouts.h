// Layouts of a kernel's structs and __constant__ variables, from the debug information of its probe (signature.h).
// Pure; any thread.
#ifndef HIP_USER_IR_LAYOUTS_H
#define HIP_USER_IR_LAYOUTS_H

#include "hip/user/ir/ir.h"

// A field of a node of metadata, without quotes and escapes; "" if it has none.
const char *kernel_node_field(struct ir *m, const char *node, const char *key);
bool kernel_node_is_const(struct ir *m, const char *variable);
// KERNEL_OTHER unless the node is a number's type, mycel_fsum or mycel_hits.
enum kernel_type kernel_node_type(struct ir *m, const char *node);

// Fills the part of `p` that is about a struct, if the variable's type is one, or points to one. Its fields go to `s`.
void kernel_layout_read(struct ir *m, struct kernel_signature *s, struct kernel_parameter *p, const char *variable);
// Makes a __constant__ variable the signature's next parameter, which must have room. Returns its name with its
// namespaces; NULL: it has other members than numbers.
const char *kernel_layout_add_symbol(struct ir *m, struct kernel_signature *s, const char *variable);

#endif
