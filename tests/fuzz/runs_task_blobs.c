// An aggregate of several pieces from a member that lies about its size, its pieces' places and their bytes: the blob
// is complete only with the bytes that its hash names. Each input is a step, too, which is written again as it came.
#include <stdlib.h>

#include "core/check.h"
#include "fuzz/input.h"
#include "runs/task/reduction.h"

enum { KEYS = 2 * TASK_PIECE / AGGREGATE_KEY_MAX, ROOM = 3 * TASK_PIECE, PIECES = 6 };

static struct slice make_aggregate(void)
{
    static uint8_t bytes[ROOM], key[AGGREGATE_KEY_MAX];
    struct writer w = writer_over(bytes, sizeof bytes);
    aggregate_write_head(&w, 1, KEYS);
    for (uint32_t i = 0; i < KEYS; i++)
        aggregate_write_field(
            &w, &(struct aggregate_field){
                    .named = true, .key = {key, sizeof key}, .form = AGGREGATE_LIST, .op = AGGREGATE_SUM, .parts = 1});
    return (struct slice){bytes, w.size};
}

static void read_step(struct reader in)
{
    uint8_t bytes[TASK_STEP_LIMIT];
    struct task_step step, again;
    struct writer w = writer_over(bytes, sizeof bytes);
    task_step_read(&in, &step);
    if (in.failed) return;
    task_step_write(&w, &step);
    struct reader r = reader_over(bytes, w.size);
    task_step_read(&r, &again);
    check(!w.overflowed && w.size <= in.at && reader_finished(&r) && !memcmp(&step.set, &again.set, sizeof step.set));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct slice good;
    static struct core_hash hash;
    static uint8_t piece[TASK_PIECE];
    if (!good.size) good = make_aggregate(), hash = hash_bytes(good.data, good.size);
    struct reader in = reader_over(data, size);
    struct task_blob blob = {0};
    read_step(in);
    task_blob_want(&blob, &hash, input_number(&in, good.size) % ROOM, 1);
    for (uint32_t i = 0; i < PIECES && !task_blob_is_here(&blob); i++) {
        const size_t from = blob.have < good.size ? blob.have : good.size;
        const size_t honest = good.size - from < TASK_PIECE ? good.size - from : TASK_PIECE;
        const uint64_t offset = input_number(&in, blob.have);
        memcpy(piece, good.data + from, honest);
        task_blob_take(&blob, &hash, offset, (struct slice){piece, input_spoil(&in, piece, honest, sizeof piece)},
                       2 + i);
        check(blob.have <= blob.size && blob.have <= blob.most);
    }
    check(task_blob_is_here(&blob) ? blob.size == good.size && !memcmp(blob.bytes, good.data, good.size) : size > 0);
    task_blob_free(&blob);
    return 0;
}
