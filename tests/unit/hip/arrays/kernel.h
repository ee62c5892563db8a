// The one kernel of the simulated world (world.h), with its reach, and the threads that play it on a holder.
//
//   for r below `repeats`: to[(x * wx + y * wy + r * wr + w0) % n] = mix(from[k % n], from[(k + apart) % n], x + y + r)
//   where k = x * rx + y * ry + r * rr + r0
//
// Its form TALLYING adds to that element by an atomic, so `to` is a tally.
#ifndef TESTS_UNIT_HIP_ARRAYS_KERNEL_H
#define TESTS_UNIT_HIP_ARRAYS_KERNEL_H

#include <elf.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "hip/arrays/holder/holding.h"
#include "core/check.h"
#include "hip/user/compiler/queued.h"

enum { FROM, TO, N, REPEATS, WX, WY, WR, W0, RX, RY, RR, R0, APART, TOTAL, PARAMETERS };
enum { BLOCK_X = 8, BLOCK_Y = 4 };
enum proof { PROVEN, WRITES_PROVEN, UNPROVEN, PROOFS, TALLYING = PROOFS, FORMS };

struct shape {
    uint64_t over[2], numbers[PARAMETERS];
};

static uint32_t mix(uint32_t a, uint32_t b, uint64_t place)
{
    return (a * 5 + b) * 2654435761u + (uint32_t)place + 1;
}

// `first`: WX or RX.
static uint64_t index_of(const uint64_t *numbers, int first, uint64_t x, uint64_t y, uint64_t r)
{
    return x * numbers[first] + y * numbers[first + 1] + r * numbers[first + 2] + numbers[first + 3];
}

// Returns the total. `to` NULL: the kernel has only that.
static inline uint64_t run_serially(const struct shape *s, const uint32_t *from, uint32_t *to, bool adds)
{
    const uint64_t *v = s->numbers;
    uint64_t total = 0;
    for (uint64_t r = 0; r < v[REPEATS]; r++)
        for (uint64_t y = 0; y < s->over[1]; y++)
            for (uint64_t x = 0, k; x < s->over[0] && (k = index_of(v, RX, x, y, r), true); x++) {
                const uint32_t value = mix(from[k % v[N]], from[(k + v[APART]) % v[N]], x + y + r);
                uint32_t *element = to ? &to[index_of(v, WX, x, y, r) % v[N]] : &(uint32_t){0};
                *element = adds ? *element + value : value;
                total += value;
            }
    return total;
}

// ---- its reach ----

static uint16_t add_node(struct writer *w, enum reach_operation op, uint16_t a, uint16_t b, uint64_t number)
{
    write_bytes(w, (uint8_t[]){(uint8_t)op, 64}, 2);
    write_u16(w, a);
    write_u16(w, b);
    write_u64(w, number);
    return (uint16_t)(w->size / REACH_NODE_SIZE - 1);
}

static uint16_t add_input(struct writer *w, uint64_t which)
{
    return add_node(w, REACH_INPUT, 0, 0, which);
}

static uint16_t add_pair(struct writer *w, enum reach_operation op, uint16_t a, uint16_t b)
{
    return add_node(w, op, a, b, 0);
}

static uint16_t add_coordinate(struct writer *w, uint32_t axis)
{
    const uint16_t threads = add_node(w, REACH_CONSTANT, 0, 0, axis ? BLOCK_Y : BLOCK_X);
    const uint16_t first = add_pair(w, REACH_MUL, add_input(w, REACH_BLOCK + axis), threads);
    const uint16_t sum = add_pair(w, REACH_ADD, first, add_pair(w, REACH_ULT, 0, threads));
    return add_pair(w, REACH_ULT, sum, add_input(w, REACH_AXES + axis));
}

static void add_access(struct writer *w, const uint16_t coordinates[3], int first, bool is_apart)
{
    uint16_t index = add_input(w, (uint64_t)first + 3);
    for (int k = 0; k < 3; k++)
        index =
            add_pair(w, REACH_ADD, index, add_pair(w, REACH_MUL, coordinates[k], add_input(w, (uint64_t)(first + k))));
    if (is_apart) index = add_pair(w, REACH_ADD, index, add_input(w, APART));
    index = add_pair(w, REACH_UREM, index, add_input(w, N));
    const uint16_t four = add_node(w, REACH_CONSTANT, 0, 0, 4), offset = add_pair(w, REACH_MUL, index, four);
    (void)add_node(w, first == WX ? REACH_WRITE : REACH_READ, offset, four, first == WX ? 1 << TO : 1 << FROM);
}

static struct slice write_reach(struct writer *w, enum proof proof, bool is_tallying)
{
    uint16_t coordinates[3];
    (void)add_node(w, REACH_ANY, 0, 0, 0);
    for (uint32_t axis = 0; axis < 2; axis++) coordinates[axis] = add_coordinate(w, axis);
    coordinates[2] = add_pair(w, REACH_ULT, 0, add_input(w, REPEATS));
    const uint16_t four = add_node(w, REACH_CONSTANT, 0, 0, 4);
    if (proof == UNPROVEN) (void)add_node(w, REACH_WRITE, 0, four, 1 << TO);
    if (proof != UNPROVEN) add_access(w, coordinates, WX, false);
    if (proof != PROVEN) (void)add_node(w, REACH_READ, 0, four, 1 << FROM);
    for (int k = 0; proof == PROVEN && k < 2; k++) add_access(w, coordinates, RX, k);
    if (is_tallying) (void)add_node(w, REACH_READ, 0, four, 1 << TO);
    return (struct slice){w->data, w->size};
}

// A traced image that has nothing but the section by which holders may fetch single elements.
static struct kernel_image make_traced_image(void)
{
    static struct file {
        Elf64_Ehdr head;
        Elf64_Shdr sections[2];
        char names[32];
    } file = {.names = "\0" KERNEL_TRACES_ALL_SECTION};
    struct kernel_image image = {.code = {(const uint8_t *)&file, sizeof file}};
    file.head = (Elf64_Ehdr){ELFMAG, .e_shoff = sizeof file.head, .e_shnum = 2};
    for (uint32_t k = 0; k < 2; k++)
        file.sections[k] =
            (Elf64_Shdr){k, SHT_PROGBITS, .sh_offset = offsetof(struct file, names), .sh_size = sizeof file.names};
    snprintf(image.target, sizeof image.target, KERNEL_TRACED_IMAGE "%s",
             kernel_targets[__builtin_ctz(kernel_cpu_targets())].name);
    return image;
}

static struct kernel_image make_bins_image(void)
{
    static uint8_t bins[KERNEL_BIN_SET_SIZE];
    struct writer w = writer_over(bins, sizeof bins);
    write_bytes(&w, (uint8_t[]){TO, KERNEL_REDUCE_ADD}, 2);
    write_u32(&w, sizeof(uint32_t));
    write_u64(&w, 0);
    write_u64(&w, KERNEL_BINS_FAR);
    return (struct kernel_image){.target = KERNEL_BINS_IMAGE, .code = {bins, w.size}};
}

static struct mycel_code *make_code(enum proof proof)
{
    static struct kernel_bundle b;
    uint8_t program[100 * REACH_NODE_SIZE], uses[5 * PARAMETERS + 1] = {0};
    struct writer w = writer_over(program, sizeof program);
    struct mycel_code *code;
    struct slice bytes;
    b = (struct kernel_bundle){.source.data = (const uint8_t *)"", .image_count = 2};
    b.reach = write_reach(&w, proof == TALLYING ? PROVEN : proof, proof == TALLYING);
    b.signature = (struct kernel_signature){
        .name = "k", .block_x = BLOCK_X, .block_y = BLOCK_Y, .count = PARAMETERS, .rows = true};
    for (int i = 0; i < PARAMETERS; i++) {
        struct kernel_parameter *p = &b.signature.parameters[i];
        *p = (struct kernel_parameter){
            .type = i <= TO ? KERNEL_U32 : KERNEL_U64, .pointer = i <= TO || i == TOTAL, .constant = i == FROM};
        snprintf(p->name, sizeof p->name, i == TO ? "to" : "p%d", i);
        memcpy(uses + 5 * i, (uint8_t[]){i != FROM, 0, 4, 0xff, 0xff}, 5);
    }
    b.images[0] = (struct kernel_image){.target = "uses", .code = {uses, sizeof uses}};
    b.images[1] = make_traced_image();
    if (proof == TALLYING) {
        uses[5 * TO] |= KERNEL_USE_ATOMICS | KERNEL_USE_COMMUTES;
        b.images[b.image_count++] = make_bins_image();
    }
    check(!kernel_bundle_write(&b, &bytes) && !array_code_new(bytes, &code));
    check(code->traces_all);
    free((void *)(uintptr_t)bytes.data);
    return code;
}

// ---- its threads ----

struct thread {
    uint64_t next, end;  // among the work's blocks, threads and repeats
    int stage;
    uint32_t values[2];
};

enum thread_end { THREAD_GOES_ON, THREAD_WAITS, THREAD_STRAYS };

static enum thread_end access_element(struct array_holding *h, const struct mycel_array *a, uint64_t index, bool writes)
{
    while (!array_holding_allows(h, a, 4 * index, writes)) {
        const enum array_trap_answer answer = array_holding_trap(h, (uintptr_t)(a->memory.bytes + 4 * index));
        if (answer != TRAP_REPEAT) return answer == TRAP_WAIT ? THREAD_WAITS : THREAD_STRAYS;
    }
    return THREAD_GOES_ON;
}

static enum thread_end touch_element(struct array_holding *h, const struct mycel_array *a, uint64_t index, bool writes)
{
    const uint8_t *at = a->memory.bytes + 4 * index;
    const struct element_access access = {writes ? NULL : at, writes ? at : NULL, .size = 4};
    const enum array_trap_answer answer =
        array_holding_lacks(h, &access) ? array_holding_touch(h, &access) : TRAP_REPEAT;
    if (answer == TRAP_REPEAT) return access_element(h, a, index, writes);  // the run may have gone on by chunks
    return answer == TRAP_WAIT ? THREAD_WAITS : THREAD_STRAYS;
}

// One access. A thread writes a passing value first, which another holder may get with its chunk.
static inline enum thread_end step_thread(struct array_holding *h, const struct holding_work *work, struct thread *t,
                                          uint64_t salt, uint64_t *total)
{
    const struct array_operation *op = work->op;
    uint64_t v[PARAMETERS];
    for (int i = N; i < TOTAL; i++) v[i] = op->operands[i].number;
    const uint64_t r = t->next % v[REPEATS], thread = t->next / v[REPEATS], row = (op->over[0] - 1) / BLOCK_X + 1;
    const uint64_t block = array_block_at(&work->blocks, (uint32_t)(thread / ((uint64_t)BLOCK_X * BLOCK_Y)));
    const uint64_t x = block % row * BLOCK_X + thread % BLOCK_X, y = block / row * BLOCK_Y + thread / BLOCK_X % BLOCK_Y;
    for (; x < op->over[0] && y < op->over[1] && t->stage < 4; t->stage++) {
        const bool writes = t->stage >= 2;
        const struct mycel_array *a = op->operands[writes ? TO : FROM].array;
        const uint64_t index = (index_of(v, writes ? WX : RX, x, y, r) + (t->stage == 1 ? v[APART] : 0)) % v[N];
        if (writes && !a) {
            *total += mix(t->values[0], t->values[1], x + y + r + salt);
            break;
        }
        enum thread_end end =
            writes && op->code->bins.count && work->by_elements ? touch_element(h, a, index, false) : 0;
        if (!end) end = (work->by_elements ? touch_element : access_element)(h, a, index, writes);
        uint32_t *element = (uint32_t *)(void *)a->memory.bytes + index;
        if (end) return end;
        if (!writes) t->values[t->stage] = *element;
        if (writes && op->code->bins.count) {
            const uint32_t value = mix(t->values[0], t->values[1], x + y + r + salt);
            *element += value;
            *total += value;
            break;
        }
        if (writes) *element = mix(t->values[0], t->values[1], x + y + r + salt) + (t->stage == 2);
        if (t->stage == 3) *total += *element;
        if (t->stage == 2 && t->next % 64 == 0) {
            t->stage++;
            return THREAD_GOES_ON;
        }
    }
    t->stage = 0;
    t->next++;
    return THREAD_GOES_ON;
}

#endif
