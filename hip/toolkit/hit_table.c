#include "hip/toolkit/hit_table.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

static uint64_t low_bits(uint64_t word, uint32_t count)
{
    return word & ((UINT64_C(1) << count) - 1);
}

static bool has_one_record(const uint64_t *cell)
{
    return low_bits(*cell, MYCEL_HIT_COUNT_BITS) == 1;
}

static struct hit_record unpack_record(const uint64_t words[MYCEL_HIT_WORDS])
{
    return (struct hit_record){.block = (uint32_t)(words[0] >> 32),
                               .thread = (uint16_t)((uint32_t)words[0] >> MYCEL_HIT_COUNT_BITS),
                               .barriers = (uint32_t)(words[1] >> 32),
                               .serial = (uint32_t)words[1] >> MYCEL_HIT_SITE_BITS,
                               .site = (uint16_t)low_bits(words[1], MYCEL_HIT_SITE_BITS),
                               .inputs = {words[2], words[3]}};
}

static int compare_numbers(uint32_t x, uint32_t y)
{
    return (x > y) - (x < y);
}

static int compare_records(const void *a, const void *b)
{
    const struct hit_record *x = a, *y = b;
    if (x->block != y->block) return compare_numbers(x->block, y->block);
    if (x->barriers != y->barriers) return compare_numbers(x->barriers, y->barriers);
    return x->thread != y->thread ? compare_numbers(x->thread, y->thread) : compare_numbers(x->serial, y->serial);
}

struct peeling {
    uint64_t *table, shape;
    struct hit_record *records;
    uint64_t count;
    uint32_t *pending, pending_count;  // first words of cells that may have one record
};

// False: the cell isn't one of its record's, or the table has more records than its head says.
static bool take_record(struct peeling *p, uint64_t at)
{
    uint64_t words[MYCEL_HIT_WORDS];
    bool is_own = false;
    if (p->count == p->table[0]) return false;
    memcpy(words, p->table + at, sizeof words);
    p->records[p->count++] = unpack_record(words);
    for (uint32_t copy = 0; copy < MYCEL_HIT_COPIES; copy++) {
        const uint64_t other = mycel_hit_cell(p->shape, words[0], words[1], copy);
        for (uint32_t k = 0; k < MYCEL_HIT_WORDS; k++) p->table[other + k] -= words[k];
        is_own |= other == at;
        if (has_one_record(p->table + other)) p->pending[p->pending_count++] = (uint32_t)other;
    }
    return is_own;
}

static enum core_err take_records(struct peeling *p)
{
    const uint64_t end = hit_table_words((uint32_t)p->shape);
    for (uint64_t first = MYCEL_HIT_WORDS; first < end && p->count < p->table[0]; first += MYCEL_HIT_WORDS) {
        p->pending[p->pending_count++] = (uint32_t)first;
        while (p->pending_count) {
            const uint64_t at = p->pending[--p->pending_count];
            if (has_one_record(p->table + at) && !take_record(p, at)) return CORE_ERR_MALFORMED;
        }
    }
    return p->count == p->table[0] ? CORE_ERR_OK : CORE_ERR_TOO_LARGE;
}

enum core_err hit_table_read(uint64_t *table, uint64_t shape, struct hit_record **records)
{
    *records = NULL;
    if (table[0] > hit_table_capacity((uint32_t)shape) || table[0] >> MYCEL_HIT_SERIAL_BITS) return CORE_ERR_TOO_LARGE;
    struct peeling p = {.table = table,
                        .shape = shape,
                        .records = malloc((table[0] + 1) * sizeof *p.records),
                        .pending = malloc((MYCEL_HIT_COPIES * table[0] + 1) * sizeof *p.pending)};
    const enum core_err err = p.records && p.pending ? take_records(&p) : CORE_ERR_NO_MEMORY;
    free(p.pending);
    if (err) {
        free(p.records);
        return err;
    }
    qsort(p.records, p.count, sizeof *p.records, compare_records);
    *records = p.records;
    return CORE_ERR_OK;
}
