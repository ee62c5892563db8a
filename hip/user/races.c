#include "hip/user/races.h"

#include <stdlib.h>
#include <string.h>

#include "hip/user/cpu_image.h"
#include "hip/user/ir.h"

enum { NEAR = 4096 };  // bytes in front of an array that no guard may cover

// ---- the image ----

// Only pointers in registers may lead to an argument.
static void write_call(FILE *to, const struct ir_operand *pointer, const char *size, bool writes)
{
    if (*pointer->text == '%' && ir_among(pointer->type, "ptr"))
        fprintf(to, "  call void @mycel_trace(ptr %s, i64 %s, i32 %d)\n", pointer->text, size, writes);
}

static void write_traced(struct ir *m, FILE *to, const void *context)
{
    (void)context;
    for (uint32_t line = 0; line < m->count; line++) {
        const struct ir_instruction i = ir_instruction(m, line);
        const bool stores = ir_among(i.op, "store");
        if (stores || ir_among(i.op, "load")) {
            const char *type = stores ? i.operands[0].type : i.type;
            write_call(to, &i.operands[stores],
                       ir_format(m, "ptrtoint (ptr getelementptr (%s, ptr null, i32 1) to i64)", type), stores);
        } else if (ir_starts(i.detail, "@llvm.mem") && i.count >= 3) {
            write_call(to, &i.operands[1], i.operands[2].text, false);
            write_call(to, &i.operands[0], i.operands[2].text, true);
        }
        fprintf(to, "%s\n", m->lines[line]);
    }
    fputs("declare void @mycel_trace(ptr, i64, i32)\n", to);
}

enum core_err kernel_races_instrument(struct slice module, struct slice *text)
{
    return ir_rewrite(module, write_traced, NULL, text);
}

// ---- the detector ----

// Of a granule. Turns count from 1 here, and 0 is none.
struct history {
    uint32_t reader;       // the first that read what it hadn't written
    uint32_t writer : 31;  // the last
    uint32_t changed : 1;  // it no longer has the bits that were given
};

// A granule that the running block has written, as it was before.
struct written {
    uint64_t offset, bits;
    uint32_t argument;
    struct history history;
};

static struct {  // the image's calls have no argument for it
    const struct kernel_guards *guards;
    const struct kernel_signature *signature;
    struct history *histories[KERNEL_PARAMETERS_MAX];
    uint64_t lengths[KERNEL_PARAMETERS_MAX];
    struct written *written;
    size_t count, room;
    uint32_t turn;
} detector;

uint32_t kernel_races_block(uint32_t turn)
{
    return turn % 2 ? kernel_launch_blocks(detector.guards->launch) - 1 - turn / 2 : turn / 2;
}

// `reads`: the other turn does; else both write it.
__attribute__((noreturn)) static void report(uint32_t argument, uint64_t offset, uint32_t writer, uint32_t other,
                                             bool reads)
{
    char place[2 * KERNEL_NAME_SIZE + 32], text[KERNEL_WHY_SIZE];
    const uint32_t a = kernel_races_block(writer - 1), b = kernel_races_block(other - 1);
    kernel_array_place(detector.guards->launch, detector.signature, argument, offset, place);
    if (reads)
        snprintf(text, sizeof text,
                 "a race: block %u reads %s, which block %u writes: read one array, and write another", b, place, a);
    else
        snprintf(text, sizeof text, "a race: block %u and block %u give %s different values", a, b, place);
    kernel_guards_fail(detector.guards, KERNEL_FAULT_RACE, text);
}

static void note_write(uint32_t argument, uint64_t offset, uint32_t granule, struct history *h)
{
    if (detector.count == detector.room) {
        detector.room = 2 * detector.room + 1024;
        detector.written = reallocarray(detector.written, detector.room, sizeof *detector.written);
        if (!detector.written) abort();
    }
    struct written *w = &detector.written[detector.count++];
    *w = (struct written){.offset = offset, .argument = argument, .history = *h};
    memcpy(&w->bits, (const uint8_t *)detector.guards->buffers[argument] + offset, granule);
    h->writer = detector.turn & INT32_MAX;
}

static void note_access(const uint8_t *at, uint64_t size, uint32_t writes)
{
    const struct kernel_guards *g = detector.guards;
    for (uint32_t i = 0; size && i < g->launch->count; i++) {
        const uint64_t start = (uintptr_t)at - (uintptr_t)g->buffers[i];
        if (detector.histories[i] && -start - 1 < NEAR) kernel_guards_blame(g, at);
        if (start >= detector.lengths[i]) continue;
        const uint32_t granule = kernel_array_granule(&g->launch->arguments[i]);
        for (uint64_t offset = start - start % granule; offset < start + size && offset < detector.lengths[i];
             offset += granule) {
            struct history *h = &detector.histories[i][offset / granule];
            if (h->writer == detector.turn) continue;
            if (writes)
                note_write(i, offset, granule, h);
            else if (h->changed)
                report(i, offset, h->writer, detector.turn, true);
            else if (!h->reader)
                h->reader = detector.turn;
        }
    }
}

bool kernel_races_open(const struct kernel_guards *g, const struct kernel_signature *s)
{
    detector.guards = g;
    detector.signature = s;
    detector.turn = 1;
    kernel_cpu_tracer = note_access;
    for (uint32_t i = 0; i < g->launch->count; i++) {
        const struct kernel_argument *a = &g->launch->arguments[i];
        if (!kernel_is_array(a)) continue;
        detector.lengths[i] = kernel_array_length(g->launch, i);
        detector.histories[i] = calloc(detector.lengths[i] / kernel_array_granule(a) + 1, sizeof(struct history));
        if (!detector.histories[i]) return false;
    }
    return true;
}

// Only now is it known what the block leaves. Writing the bits that are there already disturbs nobody.
void kernel_races_end_turn(void)
{
    for (const struct written *w = detector.written; w < detector.written + detector.count; w++) {
        const uint32_t granule = kernel_array_granule(&detector.guards->launch->arguments[w->argument]);
        if (memcmp(&w->bits, (const uint8_t *)detector.guards->buffers[w->argument] + w->offset, granule) == 0)
            continue;
        if (w->history.writer) report(w->argument, w->offset, w->history.writer, detector.turn, false);
        if (w->history.reader && w->history.reader != detector.turn)
            report(w->argument, w->offset, detector.turn, w->history.reader, true);
        detector.histories[w->argument][w->offset / granule].changed = true;
    }
    detector.count = 0;
    detector.turn++;
}
