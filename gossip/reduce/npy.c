#include "gossip/reduce/npy.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { NPY_HEAD_MAX = 4096 };

// What follows the key in the header's dictionary; "" if it is missing.
static const char *after_key(const char *head, const char *key)
{
    const char *at = strstr(head, key);
    return at ? at + strlen(key) + strspn(at + strlen(key), "'\": ") : "";
}

static bool read_shape(const char *at, struct npy *n)
{
    size_t used = 0;
    n->count = 1;
    if (*at++ != '(') return false;
    for (char *end; *(at += strspn(at, " ,")) != ')'; at = end) {
        if (n->rank == NPY_DIMENSIONS_MAX || *at < '0' || *at > '9') return false;
        const uint64_t size = n->sizes[n->rank++] = strtoull(at, &end, 10);
        if (size > UINT32_MAX) return false;
        n->count = n->count > UINT32_MAX ? (size ? n->count : 0) : n->count * size;
        used += (size_t)snprintf(n->dimensions + used, sizeof n->dimensions - used, "%s%u", used ? "," : "",
                                 (unsigned)size);
    }
    if (n->rank < 2) n->dimensions[0] = 0;
    return true;
}

enum core_err npy_read_head(struct reader *r, struct npy *n)
{
    char magic[8] = "", head[NPY_HEAD_MAX + 1] = "";
    read_bytes(r, magic, sizeof magic);
    const uint32_t size = magic[6] == 1 ? read_u16(r) : read_u32(r);
    if (size <= NPY_HEAD_MAX) read_bytes(r, head, size);
    if (r->failed || memcmp(magic, "\x93NUMPY", 6) != 0 || !read_shape(after_key(head, "shape"), n))
        return CORE_ERR_MALFORMED;
    const char *type = after_key(head, "descr");
    const bool plain = strlen(type) > 3 && strchr("<>|", type[0]) && strchr("fiub", type[1]) &&
                       strchr("1248", type[2]) && strchr("'\"", type[3]) && (type[1] != 'f' || type[2] != '1');
    if (!plain) return CORE_ERR_UNSUPPORTED;
    n->big_endian = type[0] == '>';
    n->type = type[1];
    n->width = (uint32_t)(type[2] - '0');
    n->by_column = after_key(head, "fortran_order")[0] == 'T';
    return CORE_ERR_OK;
}
