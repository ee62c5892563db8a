#include "runs/train/update/layout.h"

// The Merkle root of the bytes' chunks, without holding all leaves: `pending[h]` is the root of a full subtree of 2^h
// leaves that waits for its right neighbour. Equal to hash_merkle_root over the leaves (RFC 9162's shape).
struct core_hash tensors_hash_part(const void *part, uint64_t size)
{
    const uint8_t *bytes = part;
    struct core_hash pending[44];
    uint64_t leaves = 0;
    for (uint64_t at = 0; at < size; at += TENSORS_CHUNK) {
        struct core_hash h = hash_leaf(bytes + at, size - at < TENSORS_CHUNK ? size - at : TENSORS_CHUNK);
        uint32_t height = 0;
        for (; leaves >> height & 1; height++) h = hash_node(&pending[height], &h);
        pending[height] = h;
        leaves++;
    }
    uint32_t height = leaves ? (uint32_t)__builtin_ctzll(leaves) : 0;
    struct core_hash root = leaves ? pending[height] : hash_merkle_root(NULL, 0);
    for (height++; height < 44; height++)
        if (leaves >> height & 1) root = hash_node(&pending[height], &root);
    return hash_part(size, &root);
}
