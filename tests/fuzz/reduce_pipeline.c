// A pipeline of three members at two sites. The input changes their programs' calls and memory, and their messages,
// among them packed sums and cells. Without a change every chunk has a result.
#include <stdlib.h>

#include "core/check.h"
#include "fuzz/input.h"
#include "gossip/reduce/exchange.h"
#include "gossip/reduce/pipeline/pipeline.h"

enum { MEMBERS = 3, PROGRAMS = 2, BYTES = 640, USED = MEMBERS * PROGRAMS * BYTES, TURNS = 4 };

static struct chunk_pipeline *members[MEMBERS];
static struct reader in;

static void *allocate(void *context, size_t bytes, uint8_t **data)
{
    (void)context;
    uint64_t *count = calloc(1, sizeof *count + bytes);
    *count = 1;
    *data = (uint8_t *)(count + 1);
    return count;
}

static void keep(void *holder)
{
    if (holder) ++*(uint64_t *)holder;
}

static void drop(void *holder)
{
    if (holder && --*(uint64_t *)holder == 0) free(holder);
}

static bool deliver(void *context, uint32_t to, struct message *m, void *held)
{
    static uint8_t spoiled[1 << 18];
    struct message_group_chunk *c = &m->group_chunk;
    uint64_t *fields[] = {&c->what, &c->serial, &c->pass, &c->received, &c->chunk, &c->segment};
    const uint8_t how = read_u8(&in) % 64;
    uint8_t *bulk;
    (void)held;
    check(m->bulk.size <= sizeof spoiled);
    if (m->bulk.size) memcpy(spoiled, m->bulk.data, m->bulk.size);
    if (how >= 1 && how <= 6) *fields[how - 1] = input_number(&in, *fields[how - 1]);
    if (how == 7) c->call = input_bytes(&in, ROUTE_CALL_BYTES);
    if (how == 8) m->bulk.size = input_spoil(&in, spoiled, m->bulk.size, sizeof spoiled);
    void *holder = allocate(NULL, m->bulk.size, &bulk);
    m->bulk.data = memcpy(bulk, spoiled, m->bulk.size);
    if (how != 9)
        chunk_pipeline_receive(members[to], (uint32_t)((struct chunk_pipeline **)context - members), m, holder);
    drop(holder);
    return true;
}

static struct chunk_call next_call(uint32_t number)
{
    struct chunk_call call = {.type = EXCHANGE_F32, .op = EXCHANGE_SUM, .bytes = BYTES, .total = 8};
    uint32_t *fields[] = {&call.kind, &call.type, &call.op, &call.flags, &call.root, &call.bytes};
    call.kind = CHUNK_EMPTY + (number + read_u8(&in)) % (CHUNK_KINDS - 1);
    const uint8_t how = read_u8(&in) % 16;
    if (how >= 1 && how <= 6) *fields[how - 1] = (uint32_t)input_number(&in, *fields[how - 1]);
    if (how == 7) call.total = input_number(&in, call.total);
    if (call.bytes > BYTES && call.bytes <= CHUNK_BYTES) call.bytes = BYTES;  // larger ones only take longer
    return call;
}

static void begin_chunk(struct chunk_pipeline *p, uint8_t *memory, const struct chunk_call *call)
{
    const struct pipeline_state *s = chunk_pipeline_state(p);
    if (s->begun >= s->limit || s->begun == s->finished + CHUNK_WINDOW) return;
    for (uint32_t k = 0; k < PROGRAMS; k++) {
        uint8_t *input = memset(memory + chunk_input_at(PROGRAMS, s->begun, k), 0x3d + (int)k, USED);
        for (size_t at = 0; at < USED; at += BYTES) memcpy(input + at, &(uint32_t){BYTES - 32}, sizeof(uint32_t));
        (void)input_spoil(&in, input, USED, USED);
    }
    chunk_pipeline_begin(p, call);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct tree_member places[MEMBERS] = {{.host = {{1}}}, {.host = {{2}}}, {.host = {{3}}, .site = 1}};
    static uint8_t *memories[MEMBERS];
    struct pipeline_layout layout;
    uint32_t results = 0;
    in = reader_over(data, size);
    pipeline_layout_make(&layout, 1, places, (uint32_t[]){PROGRAMS, PROGRAMS, PROGRAMS}, MEMBERS);
    for (uint32_t m = 0; m < MEMBERS; m++) {
        if (!memories[m]) memories[m] = calloc(1, chunk_memory_bytes(PROGRAMS));
        const struct pipeline_options options = {
            {&members[m], allocate, keep, drop, deliver}, m, memories[m], NULL, 1 << 18, .packed_least = 0};
        members[m] = chunk_pipeline_open(&options, &layout);
        chunk_pipeline_set_packing(members[m], m > 0);
    }
    for (uint32_t number = 0; number <= CHUNK_SLOTS; number++) {
        const struct chunk_call call = next_call(number);
        for (uint32_t m = 0; m < MEMBERS; m++) begin_chunk(members[m], memories[m], &call);
        for (uint32_t turn = 0; turn < TURNS * MEMBERS; turn++) {
            bool has_result;
            while (chunk_pipeline_work(members[turn % MEMBERS])) continue;
            while (chunk_pipeline_finish(members[turn % MEMBERS], &has_result)) results += has_result;
            (void)chunk_pipeline_flush(members[turn % MEMBERS], UINT64_C(300) * number);
        }
    }
    check(size > 0 || results == MEMBERS * (CHUNK_SLOTS + 1));
    for (uint32_t m = 0; m < MEMBERS; m++) chunk_pipeline_close(members[m]);
    return 0;
}
