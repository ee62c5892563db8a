// Hash table over an array whose elements begin with a 32-byte key that is as good as random (ids, hashes). Open
// addressing over the elements' numbers; the caller owns the array. One thread.
#ifndef MESH_STORE_KEEP_TABLE_H
#define MESH_STORE_KEEP_TABLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { TABLE_KEY = 32, TABLE_NONE = -1 };

struct key_table {
    uint32_t *slots;  // 1 + an element's number; 0: free
    uint32_t size;    // a power of two, at least twice as many as elements; 0: none yet
    uint32_t used;
};

void table_close(struct key_table *t);
// The number of the element with this key, or TABLE_NONE. Element i begins at elements + i * stride.
int64_t table_find(const struct key_table *t, const void *elements, size_t stride, const void *key);
// Iterates over the elements whose keys begin with these two bytes; *at begins at 0.
int64_t table_begins(const struct key_table *t, const void *elements, size_t stride, const uint8_t first[2],
                     uint64_t *at);
// Adds element `number`, whose key is new. False without memory.
bool table_enter(struct key_table *t, const void *elements, size_t stride, uint32_t number);
// Removes an element, before the caller deletes it. table_moved may give its number to another one.
void table_remove(struct key_table *t, const void *elements, size_t stride, uint32_t number);
// The element `from` has been copied to `to`, and both still hold its key.
void table_moved(struct key_table *t, const void *elements, size_t stride, uint32_t from, uint32_t to);

#endif
