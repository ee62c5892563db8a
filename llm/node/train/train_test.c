#include "llm/node/train/train_test.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/file.h"
#include "llm/model/text/test_rows.h"
#include "node/control/control_server.h"
#include "llm/node/train/train_data.h"

// Only an unnamed file is cut, which is nobody's original.
bool train_test_take(struct session *s, struct train_file *file, struct train_test *out)
{
    const json_t *given = json_object_get(s->request, "test_from");
    if (!given) return true;
    const json_int_t from = json_is_integer(given) ? json_integer_value(given) : -1;
    const enum core_err err = train_file_cut(file, from, RUN_TEST_BYTES_MOST, &out->rows, &out->size);
    out->count = err ? 0 : (json_int_t)test_rows_count((struct slice){out->rows, out->size});
    out->in_data = RUN_TEST_UNKNOWN;
    if (err == CORE_ERR_TOO_LARGE)
        session_fail(s, err, "give fewer, or score them with `mycel score` in a task",
                     "the test rows are larger than %d MB", RUN_TEST_BYTES_MOST >> 20);
    else if (err)
        session_fail(s, err, "`test_from` is an offset in an unnamed, writable file", "the test rows can't be read: %s",
                     core_error_text(err));
    else if (!out->count)
        session_fail(s, CORE_ERR_USAGE, "`mycel data show FILE` shows how it is read",
                     "the test file has no questions with answers");
    return out->count > 0;
}

void train_test_compare(struct train_test *t, const struct train_file *file)
{
    struct stat st;
    uint64_t count;
    if (!t->rows || file->fd < 0 || file->plain || !file->ours || fstat(file->fd, &st)) return;
    const size_t all = (size_t)st.st_size;
    const size_t size = file->held_out_from && file->held_out_from < all ? file->held_out_from : all;
    void *data = mmap(NULL, size, PROT_READ, MAP_SHARED, file->fd, 0);
    if (data == MAP_FAILED) return;
    if (!test_rows_count_in((struct slice){t->rows, t->size}, (struct slice){data, size}, &count))
        t->in_data = (json_int_t)count;
    munmap(data, size);
}

void train_test_begin(const struct train_test *t, const struct home *home, struct local_run *run)
{
    const struct run_spec *spec = &run->spec;
    if (!t->rows) return;
    // A new model has random weights, which answer nothing.
    run->test =
        (struct run_test){.stage = run_spec_pretrained(spec) || spec->continues ? RUN_TEST_BEFORE : RUN_TEST_AFTER,
                          .at_home = spec->own_text[0],
                          .rows = t->count,
                          .in_data = t->in_data,
                          .before = RUN_TEST_UNKNOWN,
                          .right = RUN_TEST_UNKNOWN,
                          .unfit = RUN_TEST_UNKNOWN,
                          .round = RUN_TEST_UNKNOWN};
    const enum core_err err = run_test_write_rows(home, &run->id, (struct slice){t->rows, t->size});
    if (err) {
        run->test.stage = RUN_TEST_OVER;
        snprintf(run->test.failure, sizeof run->test.failure, "they can't be stored: %s", core_error_text(err));
    }
    run_test_save(home, &run->id, &run->test);
}
