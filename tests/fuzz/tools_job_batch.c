// A batch script's header. A request is consistent, and a BOM and CRLF change nothing.
#include <stdlib.h>

#include "core/check.h"
#include "runs/task/task.h"
#include "tools/job/batch_request.h"

static void check_request(json_t *options)
{
    struct batch_request r = {0};
    char error[ARGS_ERROR_SIZE];
    if (batch_request_read(options, &r, error) == CORE_ERR_OK) {
        check(r.least_hosts >= 1 && r.least_hosts <= r.most_hosts && r.seconds % 60 == 0);
        check(r.cpus >= r.cpus_per_task && r.memory_bytes <= INT64_MAX && r.gpus <= INT64_MAX);
        check(!r.indexes.size == !json_object_get(options, "array"));
        long last = -1, count = 0;
        for (const char *text = text_buffer_string(&r.indexes); *text; count++) {
            char *end;
            const long index = strtol(text, &end, 10);
            check(index > last && index <= BATCH_INDEX_MAX && count < TASK_PARTS_MAX);
            last = index;
            text = end + (*end == ',');
        }
    }
    text_buffer_free(&r.indexes);
}

// The input's first bytes choose an option, so that its value's reader is reached at once.
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const openings[] = {"",
                                           "#SBATCH ",
                                           "#SBATCH --array=",
                                           "#SBATCH --time=",
                                           "#SBATCH --gres=gpu",
                                           "#SBATCH -n32768 -c32768 --mem-per-cpu=",
                                           "#SBATCH -N32768 --gpus-per-node=32768 --ntasks-per-gpu=32768 "};
    struct text_buffer plain = {0}, saved = {0};
    char error[ARGS_ERROR_SIZE];
    if (!size) return 0;
    text_buffer_add(&plain, text_slice("#!/bin/sh\n"));
    text_buffer_add(&plain, text_slice(openings[data[0] % (sizeof openings / sizeof *openings)]));
    text_buffer_add(&plain, (struct slice){data + 1, size - 1});
    text_buffer_add(&saved, text_slice("\xef\xbb\xbf"));
    for (size_t i = 0; i < plain.size; i++) {
        if (plain.data[i] == '\n') text_buffer_add(&saved, text_slice("\r"));
        text_buffer_add(&saved, (struct slice){plain.data + i, 1});
    }
    json_t *options = json_object(), *same = json_object();
    const enum core_err err = batch_header_read(text_buffer_from(&plain, 0), options, error);
    check(err == batch_header_read(text_buffer_from(&saved, 0), same, error) && json_equal(options, same));
    if (!err) check_request(options);
    json_decref(options);
    json_decref(same);
    text_buffer_free(&plain);
    text_buffer_free(&saved);
    return 0;
}
