// The holder for callers of release 1.3, which gets an array and then any messages. No kernel is loaded, so none runs.
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "hip/arrays/common/messages.h"
#include "hip/arrays/holder/holder.h"
#include "core/check.h"
#include "fuzz/input.h"

enum { ARRAY = 1, CODE = 3, WRITE = 8, READ = 9, TYPES = 21, SIZE = 4096, SHIFT = 12, MESSAGES = 20 };

struct message {
    uint8_t type, state;
    uint32_t number;
    uint64_t at, count;
    struct slice bytes;
};

static void add_message(struct array_stream *to, struct message l)
{
    uint8_t bytes[512];
    struct writer w = writer_over(bytes, sizeof bytes);
    write_u8(&w, l.type == CODE ? 0 : l.type);
    write_u8(&w, l.state);
    write_u32(&w, l.number);
    write_u64(&w, l.at);
    write_u64(&w, l.count);
    write_slice(&w, l.bytes);
    array_stream_frame(to, WARM_LAST, (struct slice){bytes, w.size});
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const uint8_t padded[8] = {0, SIZE >> 8};
    struct reader in = reader_over(data, size);
    struct array_stream calls = {0};
    add_message(&calls, (struct message){ARRAY, SHIFT, 1, SIZE, 0, {padded, sizeof padded}});
    add_message(&calls, (struct message){WRITE, 0, 1, 8, 4, {(const uint8_t *)"four", 4}});
    add_message(&calls, (struct message){READ, 0, 1, 8, 4, {0}});
    for (int left = MESSAGES; left > 0 && in.at < in.size; left--) {
        struct message l = {.type = read_u8(&in) % TYPES};
        l.state = (uint8_t)input_number(&in, 0);
        l.number = read_u8(&in) % 4;
        l.at = input_number(&in, l.type == ARRAY ? SIZE : 0);
        l.bytes = input_bytes(&in, 255);
        l.count = input_number(&in, l.bytes.size);
        add_message(&calls, l);
    }
    const struct slice sent = array_stream_pending(&calls);
    const int pipes[2] = {memfd_create("calls", 0), memfd_create("answers", 0)};
    char paths[2][32], answers[64];
    for (int i = 0; i < 2; i++) snprintf(paths[i], sizeof paths[i], "/proc/self/fd/%d", pipes[i]);
    check(write(pipes[0], sent.data, sent.size) == (ssize_t)sent.size);
    const int status = array_holder_1_3_main(128 << 20, "cpu", "", paths[0], paths[1]);
    const ssize_t answered = read(pipes[1], answers, sizeof answers);
    check(answered >= 4 && memmem(answers, (size_t)answered, "four", 4) && (size > 0 || status == EXIT_SUCCESS));
    close(pipes[0]);
    close(pipes[1]);
    array_stream_free(&calls);
    return 0;
}
