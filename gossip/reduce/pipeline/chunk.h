// Chunks of a pipeline (pipeline.h), and the memory in which a peer and its programs pass them to each other. A chunk
// is a small collective of its own. A program's *position* counts the group's programs member by member.
//
//   memory   u16 rank of each position, in CHUNK_TABLE bytes | CHUNK_SLOTS slots; chunk n has slot n % CHUNK_SLOTS
//   slot     an input for each program of this peer | an output for each. Only CHUNK_EXCHANGE uses more than the first
//   cell     struct chunk_cell | bytes. Cells lie `bytes` of the call apart
#ifndef GOSSIP_REDUCE_PIPELINE_CHUNK_H
#define GOSSIP_REDUCE_PIPELINE_CHUNK_H

#include <stddef.h>
#include <stdint.h>

enum {
    CHUNK_BYTES = 1 << 20,  // of an input or an output
    CHUNK_WINDOW = 8,       // chunks that a member has open at most
    CHUNK_SLOTS = 2 * CHUNK_WINDOW,
    CHUNK_TABLE = 4096,
    CHUNK_PLAIN_AT = CHUNK_TABLE - 1,  // a program sets this byte, so that its peer packs no floats
    CHUNK_PROGRAMS_MAX = 16,           // of one peer
};

enum chunk_kind {
    CHUNK_INVALID,         // matches no call, not even itself
    CHUNK_EMPTY,           // moves nothing
    CHUNK_ALL_REDUCE,      // input and output: `bytes` of floats
    CHUNK_REDUCE,          // the same, with an output only at the member of `root`
    CHUNK_REDUCE_SCATTER,  // `bytes` for each position; the output has the sums of this member's positions
    CHUNK_BROADCAST,       // `bytes` of the input of `root`
    CHUNK_GATHER,          // input: a cell; output: the cell of each position
    CHUNK_SMALL_GATHER,    // the same, sent directly to all members
    CHUNK_SMALL_REDUCE,    // the same, but the output is exchange_small of the cells, each of `total` bytes
    CHUNK_EXCHANGE,        // input: a cell for each position; output: a cell from each
    CHUNK_KINDS
};

// All programs must make the same call, or else the chunk has no result.
struct chunk_call {
    uint32_t kind;
    uint32_t type, op, flags;  // of gossip/reduce/exchange.h
    uint32_t root;             // a position
    uint32_t bytes;
    uint64_t total;  // bytes of the whole operation
    uint64_t index;  // of the chunk in it
    uint64_t label;
};
_Static_assert(sizeof(struct chunk_call) == 48, "calls are compared by their bytes, so they have no padding");

// Peers read only `bytes`.
struct chunk_cell {
    uint32_t bytes;   // that follow
    uint32_t chunks;  // that the sender needs for its operation
    uint64_t total;   // bytes of this cell in all these chunks
};

static inline size_t chunk_memory_bytes(uint32_t programs)
{
    return CHUNK_TABLE + (size_t)CHUNK_SLOTS * 2 * programs * CHUNK_BYTES;
}

static inline size_t chunk_input_at(uint32_t programs, uint64_t chunk, uint32_t program)
{
    return CHUNK_TABLE + (chunk % CHUNK_SLOTS * 2 * programs + program) * CHUNK_BYTES;
}

static inline size_t chunk_output_at(uint32_t programs, uint64_t chunk, uint32_t program)
{
    return chunk_input_at(programs, chunk, programs + program);
}

#endif
