#include "node/steps/kernel_total.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/text.h"
#include "hip/user/formats/results.h"
#include "gossip/reduce/aggregate.h"

enum { NAME_SIZE = 64, EFFORTS = 3, INTEGER_MOST = 2 * EXACT_SINGLE_MAX };

enum core_err kernel_total_sign(struct slice aggregate, const struct kernel_effort *e, struct slice *out)
{
    char key[2 * NAME_SIZE + 2];
    const int size = snprintf(key, sizeof key, "%c%.63s%c%.63s", 0, e->member, 0, e->device);
    const uint64_t numbers[EFFORTS] = {e->blocks, e->took_us, e->uploaded};
    const struct aggregate_reader r = aggregate_read(aggregate);
    const size_t room = aggregate.size + 2 * (size_t)AGGREGATE_HEAD_MAX + sizeof key + (size_t)EFFORTS * INTEGER_MOST;
    struct writer w = writer_over(malloc(room), room);
    if (!w.data) return CORE_ERR_NO_MEMORY;
    aggregate_write_head(&w, r.parts, r.fields_left + 1);
    write_bytes(&w, aggregate.data + r.in.at, aggregate.size - r.in.at);
    aggregate_write_field(&w, &(struct aggregate_field){.named = true,
                                                        .key = {(const uint8_t *)key, (size_t)size},
                                                        .form = AGGREGATE_LIST,
                                                        .op = AGGREGATE_SUM,
                                                        .length = EFFORTS,
                                                        .count = EFFORTS,
                                                        .parts = r.parts});
    for (int i = 0; i < EFFORTS; i++) {
        const struct exact x = exact_of_integer(numbers[i]);
        exact_write(&w, &x);
    }
    check(!w.overflowed);
    *out = (struct slice){w.data, w.size};
    return CORE_ERR_OK;
}

static bool is_effort(const struct aggregate_field *f)
{
    return f->named && f->key.size && !f->key.data[0] && f->op == AGGREGATE_SUM && f->count == EFFORTS;
}

static json_t *name_at(struct slice key, size_t *at)
{
    char name[NAME_SIZE] = "";
    const size_t size = *at < key.size ? strnlen((const char *)key.data + *at, key.size - *at) : 0;
    if (size) snprintf(name, sizeof name, "%.*s", (int)size, (const char *)key.data + *at);
    for (char *c = name; *c; c++)
        if ((unsigned char)*c < ' ' || *c == 0x7f) *c = '?';
    text_mend(name);
    *at += size + 1;
    return json_string(name);
}

static json_t *device_row(struct aggregate_field *f, const struct kernel_launch *l, double all_blocks)
{
    size_t at = 1;
    json_t *member = name_at(f->key, &at), *device = name_at(f->key, &at);
    const uint32_t blocks = (uint32_t)exact_read_wrapped(&f->numbers);
    const double seconds = (double)exact_read_wrapped(&f->numbers) / 1e6;
    const double threads = (double)blocks * kernel_launch_threads(l);
    return json_pack("{s:o,s:o,s:I,s:f,s:f,s:f,s:I}", "peer", member, "device", device, "blocks", (json_int_t)blocks,
                     "share", blocks ? blocks / all_blocks : 0, "seconds", seconds, "threads_per_second",
                     seconds > 0 ? threads / seconds : 0, "uploaded_bytes",
                     (json_int_t)(exact_read_wrapped(&f->numbers) & INT64_MAX));
}

// Moves the efforts to `rows`, and the other fields to `rest`, which has the aggregate's size.
static void split(struct slice aggregate, const struct kernel_launch *l, json_t *rows, struct writer *rest)
{
    struct aggregate_reader r = aggregate_read(aggregate);
    struct aggregate_field f;
    uint32_t fields = 0;
    double all_blocks = 0;  // over offers the launch doesn't say
    while (aggregate_read_field(&r, &f)) {
        fields += !is_effort(&f);
        if (is_effort(&f)) all_blocks += (uint32_t)exact_read_wrapped(&f.numbers);
    }
    r = aggregate_read(aggregate);
    aggregate_write_head(rest, r.parts, fields);
    for (size_t at = r.in.at; aggregate_read_field(&r, &f); at = r.in.at) {
        if (is_effort(&f))
            json_array_append_new(rows, device_row(&f, l, all_blocks));
        else
            write_bytes(rest, aggregate.data + at, r.in.at - at);
    }
}

static enum core_err add_results(struct writer *to, const struct kernel_launch *l, struct slice totals)
{
    struct kernel_results results;
    enum core_err err = kernel_results_read(&results, l, totals);
    for (uint32_t i = 0; i < l->count && !err; i++) {
        const struct kernel_argument *a = &l->arguments[i];
        const struct kernel_result *r = &results.of[i];
        const struct slice values = {(const uint8_t *)r->values, r->count * sizeof *r->values};
        const uint64_t size = a->kind == KERNEL_OUT ? l->over * a->value * kernel_element_size(a)
                              : kernel_is_array(a)  ? kernel_array_length(l, i)
                                                    : values.size;
        uint8_t head[KERNEL_RESULT_HEAD];
        if (a->kind <= KERNEL_INPUT) continue;
        if (!warm_bytes_add(to, kernel_result_head(a, r->hits, size, head)) || !warm_bytes_add(to, values))
            err = CORE_ERR_NO_MEMORY;
    }
    kernel_results_free(&results);
    return err;
}

enum core_err kernel_total_make(struct slice arguments, struct slice aggregate, struct slice *data)
{
    struct kernel_launch launch;
    struct reader r = reader_over(arguments.data, arguments.size);
    uint32_t flags;
    launcher_step_read_head(&r, &flags, &launch);
    if (r.failed) return CORE_ERR_MALFORMED;
    struct writer rest = writer_over(malloc(aggregate.size), aggregate.size), to = {0};
    json_t *rows = json_array();
    if (rest.data) split(aggregate, &launch, rows, &rest);
    char *text = json_dumps(rows, JSON_COMPACT | JSON_REAL_PRECISION(6));
    const uint32_t size = text ? (uint32_t)strlen(text) : 0;
    const struct slice totals = {rest.data, rest.size};
    bool made = rest.data && text && warm_bytes_add(&to, (struct slice){(const uint8_t *)&size, sizeof size}) &&
                warm_bytes_add(&to, (struct slice){(const uint8_t *)text, size});
    if (flags & LAUNCHER_RAW_TOTAL) made = made && warm_bytes_add(&to, totals);
    const enum core_err err = !made                        ? CORE_ERR_NO_MEMORY
                              : flags & LAUNCHER_RAW_TOTAL ? CORE_ERR_OK
                                                           : add_results(&to, &launch, totals);
    json_decref(rows);
    free(text);
    free(rest.data);
    if (err) free(to.data);
    if (!err) *data = (struct slice){to.data, to.size};
    return err;
}
