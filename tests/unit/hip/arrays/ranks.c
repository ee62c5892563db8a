// A real holder and a real keeper, each with its threads and descriptors. The test plays the leader and the peer.
#include "unit_test.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "hip/arrays/holder/holder.h"
#include "hip/arrays/keeper/keeper.h"
#include "hip/arrays/keeper/keeper_files.h"

enum { HOLDER, KEEPER, EPOCH = 9, BLOB = 5, SIZE = 3 * ARRAY_BLOCK + 100, BYTE = 0x5c };

static struct rank {
    int in, out, theirs[2];
    struct array_stream stream;
    pthread_t thread;
} ranks[2];
static char folder[] = "/tmp/mycel-ranks-XXXXXX";
static _Atomic int64_t claimed, lent = INT32_MAX;

static bool claim(void *context, int64_t bytes)
{
    return claimed + bytes <= lent && (claimed += bytes, true);
}

static void *run_keeper(void *unused)
{
    array_keeper_serve(&(struct array_keeper_order){ranks[KEEPER].theirs[0], folder, claim, NULL});
    return NULL;
}

static void *run_holder(void *unused)
{
    char paths[2][32];
    for (int k = 0; k < 2; k++) snprintf(paths[k], sizeof *paths, "/proc/self/fd/%d", ranks[HOLDER].theirs[k]);
    return array_holder_main(1 << 30, "cpu", "none", paths[0], paths[1]) ? unused : ranks;
}

// `from`: the rank that it seems to come from.
static void pass(int to, uint32_t from, struct array_message l)
{
    struct array_stream s = {.epoch = EPOCH};
    array_stream_put(&s, from, &l);
    assert_int_equal(write(ranks[to].out, s.frames.data, s.frames.size), s.frames.size);
    array_stream_free(&s);
}

static void tell(int to, struct array_message l)
{
    pass(to, ARRAY_LEADER, l);
}

// Skips reports of other types.
static struct array_message await_message(int from, enum array_message_type type)
{
    struct array_stream *s = &ranks[from].stream;
    struct array_message l;
    for (;;) {
        while (array_stream_next(s, &l))
            if (l.type == type) return l;
        uint8_t *room = array_stream_room(s, 1 << 16);
        const ssize_t n = read(ranks[from].in, room, 1 << 16);
        assert_true(n > 0);
        s->frames.size += (size_t)n;
    }
}

// Passes a GET on, and the blocks that answer it.
static void pass_blob(int from, int to)
{
    pass(from, (uint32_t)to, await_message(to, MESSAGE_GET));
    for (uint64_t k = 0; k < array_blob_blocks(SIZE); k++) pass(to, (uint32_t)from, await_message(from, MESSAGE_BLOCK));
}

static void start_keeper(void)
{
    int ends[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, ends) | fcntl(ends[1], F_SETFL, O_NONBLOCK), 0);
    ranks[KEEPER] = (struct rank){.in = ends[0], .out = ends[0], .theirs = {ends[1]}};
    assert_int_equal(pthread_create(&ranks[KEEPER].thread, NULL, run_keeper, NULL), 0);
    tell(KEEPER, (struct array_message){MESSAGE_EPOCH, .epoch = {EPOCH, 0}});
}

static void stop_keeper(void)
{
    close(ranks[KEEPER].in);
    pthread_join(ranks[KEEPER].thread, NULL);
    close(ranks[KEEPER].theirs[0]);
    array_stream_free(&ranks[KEEPER].stream);
}

static void start_holder(void)
{
    int calls[2] = {0}, answers[2] = {0};
    assert_int_equal(pipe(calls) | pipe(answers), 0);
    ranks[HOLDER] = (struct rank){.in = answers[0], .out = calls[1], .theirs = {calls[0], answers[1]}};
    assert_int_equal(pthread_create(&ranks[HOLDER].thread, NULL, run_holder, NULL), 0);
}

static void begin_epoch(void)
{
    static const uint8_t seat[] = {HOLDER, 0, 0, 0, 1, 0, 0, 0, 0x40};
    tell(HOLDER, (struct array_message){MESSAGE_EPOCH, .epoch = {EPOCH, 0}, .bytes = {seat, sizeof seat}});
    tell(HOLDER, (struct array_message){MESSAGE_ARRAY, .array = {1, SIZE, SIZE, 0, array_layout_plain(SIZE)}});
}

// The first block stays zeros.
static void fill_array(void)
{
    struct mycel_array *a = array_new(SIZE, SIZE, 0, MEMORY_ADDRESS);
    struct array_operation *op;
    struct writer run = {0};
    char why[KERNEL_WHY_SIZE];
    a->number = 1;
    assert_int_equal(array_transfer_new(ARRAY_FILL, (struct array_operand){.array = a}, NULL, SIZE, 0, &op, why), 0);
    op->byte = BYTE;
    assert_true(array_run_write(&run, op));
    tell(HOLDER, (struct array_message){MESSAGE_RUN, .run = {.first = ARRAY_BLOCK, .count = SIZE - ARRAY_BLOCK},
                                        .bytes = {run.data, run.size}});
    array_operation_free(op);
    array_release(a);
    free(run.data);
}

static bool save_array(uint64_t blob)
{
    tell(HOLDER, (struct array_message){MESSAGE_SAVE, .save = {1, blob, KEEPER, {0, SIZE}}});
    tell(KEEPER, (struct array_message){MESSAGE_FETCH, .fetch = {blob, SIZE, HOLDER}});
    pass_blob(HOLDER, KEEPER);
    return !await_message(KEEPER, MESSAGE_KEPT).kept.has_failed;
}

static void a_checkpoint_outlives_its_holders_epoch_and_its_keeper(void **state)
{
    void *status;
    start_holder();
    start_keeper();
    begin_epoch();
    fill_array();
    assert_true(save_array(BLOB));
    assert_in_range(claimed, SIZE, SIZE + 100);
    lent = claimed + SIZE / 2;
    assert_false(save_array(BLOB + 1));
    stop_keeper();

    start_keeper();
    begin_epoch();
    tell(HOLDER, (struct array_message){MESSAGE_LOAD, .load = {1, BLOB, KEEPER, span_solid(0, SIZE)}});
    pass_blob(KEEPER, HOLDER);
    tell(HOLDER, (struct array_message){MESSAGE_READ, .read = {1, {ARRAY_BLOCK - 1, ARRAY_BLOCK + 2}}});
    assert_memory_equal(await_message(HOLDER, MESSAGE_DATA).bytes.data, ((uint8_t[]){0, BYTE, BYTE}), 3);

    tell(KEEPER, (struct array_message){MESSAGE_RETAIN, .bytes = {(const uint8_t[8]){BLOB + 2}, 8}});
    assert_int_equal(await_message(KEEPER, MESSAGE_LACKS).lacks.blob, BLOB + 2);
    assert_int_equal(claimed, 0);
    stop_keeper();
    close(ranks[HOLDER].out);
    pthread_join(ranks[HOLDER].thread, &status);
    assert_ptr_equal(status, ranks);
    assert_int_equal(rmdir(folder), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_checkpoint_outlives_its_holders_epoch_and_its_keeper)};
    return mkdtemp(folder) ? cmocka_run_group_tests(tests, NULL, NULL) : 1;
}
