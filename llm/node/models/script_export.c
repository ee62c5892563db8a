#include "llm/node/models/script_export.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/json_values.h"
#include "llm/node/models/run_names.h"
#include "node/control/control_server.h"
#include "node/runtime.h"
#include "runs/train/program/program_update.h"

enum { NAMES_BYTES_MOST = 16 << 20, HEADER_ALIGN = 8, WRITE_BYTES = 1 << 20 };

// ---- names ----

static uint64_t number_in(const json_t *entry, const char *key)
{
    return (uint64_t)json_integer_value(json_object_get(entry, key));
}

static bool entry_fits(const json_t *entry, uint64_t state_bytes)
{
    const uint64_t at = number_in(entry, "at");
    const bool has_type =
        json_is_string(json_object_get(entry, "dtype")) && json_is_array(json_object_get(entry, "shape"));
    return has_type && at <= state_bytes && number_in(entry, "bytes") <= state_bytes - at;
}

// NULL: these aren't names within the program's state.
static json_t *parse_names(struct slice text, const struct run_program *program)
{
    const uint64_t state_bytes = program_state_bytes(program);
    json_t *names = json_loadb((const char *)text.data, text.size, 0, NULL);
    bool fits = json_object_size(names) > 0;
    for (void *at = json_object_iter(names); at; at = json_object_iter_next(names, at))
        fits &= entry_fits(json_object_iter_value(at), state_bytes);
    if (fits) return names;
    json_decref(names);
    return NULL;
}

static enum core_err store_names(const struct home *home, const struct local_run *run, int file)
{
    struct stat st;
    char path[RUN_FILE_NAME];
    if (fstat(file, &st) || st.st_size <= 0 || st.st_size > NAMES_BYTES_MOST) return CORE_ERR_USAGE;
    uint8_t *bytes = malloc((size_t)st.st_size);
    if (!bytes) return CORE_ERR_NO_MEMORY;
    const struct slice text = {bytes, (size_t)st.st_size};
    json_t *names = pread(file, bytes, text.size, 0) == st.st_size ? parse_names(text, &run->spec.program) : NULL;
    run_file_name(path, &run->id, "names");
    const enum core_err err = names ? home_write(home, path, text) : CORE_ERR_USAGE;
    json_decref(names);
    free(bytes);
    return err;
}

void verb_program_names(struct runs *runs, struct session *s)
{
    struct local_run *run;
    struct run_status status;
    if (!run_resolve(runs, s, &run, &status)) return;
    const enum core_err err =
        s->has_file && run_is_program(&run->spec) ? store_names(&runs->rt->home, run, s->file) : CORE_ERR_USAGE;
    if (err == CORE_ERR_USAGE)
        session_fail(s, err, "see docs/reference/json.md",
                     "name a script's run, and send a file with its tensors' names along");
    else if (err)
        session_fail(s, err, "look at the daemon's log", "the tensors' names can't be stored: %s",
                     core_error_text(err));
    else
        session_end(s, 0, NULL);
}

static json_t *load_names(const struct script_export *order)
{
    char path[RUN_FILE_NAME];
    uint8_t *bytes;
    size_t size;
    run_file_name(path, order->run, "names");
    if (home_read(order->home, path, NAMES_BYTES_MOST, &bytes, &size)) return NULL;
    json_t *names = parse_names((struct slice){bytes, size}, order->program);
    free(bytes);
    return names;
}

static json_t *flat_entry(const char *type, json_int_t count, json_int_t at, json_int_t bytes)
{
    return json_pack("{s:s, s:[I], s:I, s:I}", "dtype", type, "shape", count, "at", at, "bytes", bytes);
}

static json_t *number_tensors(const struct run_program *p)
{
    json_t *names = json_object();
    json_int_t at = 0;
    for (uint32_t t = 0; t < p->tensors; t++) {
        char name[32];
        const json_int_t bytes = p->sizes[t] * (json_int_t)sizeof(float);
        snprintf(name, sizeof name, "parameters.%04u", t);
        json_object_set_new(names, name, flat_entry("F32", p->sizes[t], at, bytes));
        at += bytes;
    }
    if (p->buffer_bytes) json_object_set_new(names, "buffers", flat_entry("U8", p->buffer_bytes, at, p->buffer_bytes));
    return names;
}

// ---- the file ----

// The caller frees it. NULL: no memory.
static char *header_text(const struct script_export *order, json_t *names)
{
    json_t *header =
        json_pack("{s:{s:s, s:o, s:o}}", "__metadata__", "format", "pt", EXPORT_RUN_KEY, json_hash(order->run),
                  EXPORT_ROUND_KEY, json_sprintf("%llu", (unsigned long long)order->round));
    json_int_t from = 0;
    bool has_failed = false;
    for (void *at = json_object_iter(names); at; at = json_object_iter_next(names, at)) {
        const json_t *entry = json_object_iter_value(at);
        const json_int_t end = from + (json_int_t)number_in(entry, "bytes");
        json_t *tensor = json_pack("{s:O, s:O, s:[I, I]}", "dtype", json_object_get(entry, "dtype"), "shape",
                                   json_object_get(entry, "shape"), "data_offsets", from, end);
        has_failed |= json_object_set_new(header, json_object_iter_key(at), tensor) != 0;
        from = end;
    }
    char *text = has_failed ? NULL : json_dumps(header, JSON_COMPACT);
    json_decref(header);
    return text;
}

static enum core_err write_pieces(const struct export_sink *sink, const void *bytes, uint64_t size)
{
    enum core_err err = CORE_ERR_OK;
    for (uint64_t at = 0; at < size && !err; at += WRITE_BYTES)
        err =
            sink->write(sink->context, (const uint8_t *)bytes + at, size - at < WRITE_BYTES ? size - at : WRITE_BYTES);
    return err;
}

static enum core_err write_header(const struct export_sink *sink, const char *text)
{
    const size_t size = strlen(text), padding = (HEADER_ALIGN - size % HEADER_ALIGN) % HEADER_ALIGN;
    uint8_t length[sizeof(uint64_t)];
    struct writer w = writer_over(length, sizeof length);
    write_u64(&w, size + padding);
    enum core_err err = sink->begin(sink->context, "model.safetensors");
    if (!err) err = write_pieces(sink, length, sizeof length);
    if (!err) err = write_pieces(sink, text, size);
    return err ? err : write_pieces(sink, "       ", padding);
}

enum core_err script_export_write(const struct script_export *order, const struct export_sink *sink, bool *has_names)
{
    json_t *names = load_names(order);
    *has_names = names != NULL;
    if (!names) names = number_tensors(order->program);
    char *header = names ? header_text(order, names) : NULL;
    uint8_t *state = malloc(program_state_bytes(order->program));
    enum core_err err = header && state ? write_header(sink, header) : CORE_ERR_NO_MEMORY;
    if (!err) program_state_write(order->program, order->params, state);
    for (void *at = json_object_iter(names); at && !err; at = json_object_iter_next(names, at)) {
        const json_t *entry = json_object_iter_value(at);
        err = write_pieces(sink, state + number_in(entry, "at"), number_in(entry, "bytes"));
    }
    free(state);
    free(header);
    json_decref(names);
    return err;
}
