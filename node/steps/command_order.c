#include "node/steps/command_order.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "runs/task/task.h"
#include "node/task/shell_script.h"
#include "node/sandbox/pack.h"

enum { HEADING_SIZE = 1024 };

void command_order_write(struct writer *w, const struct command_order *o)
{
    write_slice(w, o->words);
    write_u8(w, (uint8_t)o->placeholders);
    write_u32(w, o->seconds);
    write_u32(w, o->cpus);
    write_u64(w, o->memory_bytes);
    write_u8(w, (uint8_t)o->op);
    write_u32(w, o->best);
    write_u32(w, o->sent_count);
    for (uint32_t i = 0; i < o->sent_count; i++) {
        write_u8(w, (uint8_t)o->sent_forms[i]);
        write_slice(w, (struct slice){(const uint8_t *)o->sent_names[i], strlen(o->sent_names[i]) + 1});
    }
}

static bool read_sent(struct reader *r, struct command_order *o, uint32_t i)
{
    o->sent_forms[i] = read_u8(r);
    const struct slice name = read_slice(r, NAME_MAX + 1);
    if (r->failed || !name.size || memchr(name.data, 0, name.size) != name.data + name.size - 1) return false;
    o->sent_names[i] = (const char *)name.data;
    return o->sent_forms[i] <= COMMAND_SENT_FOLDER && !strchr(o->sent_names[i], '/') &&
           pack_path_stays_inside(o->sent_names[i]);
}

bool command_order_read(struct slice bytes, struct command_order *o)
{
    struct reader r = reader_over(bytes.data, bytes.size);
    o->words = read_slice(&r, TASK_PROGRAM_MAX);
    o->placeholders = read_u8(&r);
    o->seconds = read_u32(&r);
    o->cpus = read_u32(&r);
    o->memory_bytes = read_u64(&r);
    o->op = read_u8(&r);
    o->best = read_u32(&r);
    o->sent_count = read_u32(&r);
    if (r.failed || o->sent_count > COMMAND_SENT_MAX) return false;
    o->sent_list = (struct slice){r.data + r.at, r.size - r.at};
    for (uint32_t i = 0; i < o->sent_count; i++)
        if (!read_sent(&r, o, i)) return false;
    const bool has_words = o->words.size && o->words.data[0] && !o->words.data[o->words.size - 1];
    const bool has_name = o->placeholders == TASK_PLACEHOLDERS_ALL || o->placeholders == TASK_PLACEHOLDERS_NAME;
    const bool has_limits = o->seconds <= TASK_SECONDS_MAX && o->cpus <= TASK_CPUS_MAX && o->memory_bytes <= INT64_MAX;
    const bool best_fits = aggregate_is_ranking(o->op) ? o->best && o->best <= AGGREGATE_BEST_MAX : !o->best;
    return r.at == r.size && has_words && has_name && has_limits && o->op <= AGGREGATE_BOTTOM && best_fits;
}

// ---- the source ----

static bool add_text(struct writer *w, const void *text, size_t size)
{
    const bool fits = size <= w->capacity - w->size;
    if (fits && size) write_bytes(w, text, size);
    return fits;
}

static void add_file(struct writer *w, const char *name, struct slice inside, struct slice bytes)
{
    char heading[HEADING_SIZE];
    const bool is_text = !bytes.size || !memchr(bytes.data, 0, bytes.size);
    const bool is_shown = is_text && bytes.size + sizeof heading <= w->capacity - w->size;
    snprintf(heading, sizeof heading, "\n==> %s%s%.*s (%zu bytes%s) <==\n", name, inside.size ? "/" : "",
             (int)(inside.size < 512 ? inside.size : 512), inside.size ? (const char *)inside.data : "", bytes.size,
             is_shown ? "" : ", not shown");
    if (add_text(w, heading, strlen(heading)) && is_shown) (void)add_text(w, bytes.data, bytes.size);
}

void command_order_source(struct writer *w, const struct command_order *o, const struct slice *sent)
{
    for (size_t at = 0, size; at < o->words.size; at += size + 1) {
        size = strlen((const char *)o->words.data + at);
        const size_t quotes = !shell_text_is_plain((struct slice){o->words.data + at, size});
        (void)add_text(w, "'", quotes);
        (void)add_text(w, o->words.data + at, size);
        (void)add_text(w, "'", quotes);
        (void)add_text(w, at + size + 1 < o->words.size ? " " : "\n", 1);
    }
    for (uint32_t i = 0; i < o->sent_count; i++) {
        struct slice path, bytes;
        if (o->sent_forms[i] != COMMAND_SENT_FOLDER) {
            add_file(w, o->sent_names[i], (struct slice){0}, sent[i]);
            continue;
        }
        for (struct pack_walk walk = pack_walk_over(sent[i]); pack_next_file(&walk, &path, &bytes);)
            add_file(w, o->sent_names[i], path, bytes);
    }
}
