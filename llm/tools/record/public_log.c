#include "llm/tools/record/public_log.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "llm/tools/record/rounds.h"
#include "tools/cli/client.h"
#include "tools/cli/input.h"

static enum core_err fail(struct public_log *log, enum core_err err, const char *why)
{
    snprintf(log->why, sizeof log->why, "%s", why);
    return err;
}

static void free_bytes(struct slice bytes)
{
    free((void *)(uintptr_t)bytes.data);
}

static bool copy_bytes(struct slice bytes, struct slice *copy)
{
    uint8_t *data = malloc(bytes.size + 1);
    if (data && bytes.size) memcpy(data, bytes.data, bytes.size);
    *copy = (struct slice){data, data ? bytes.size : 0};
    return data;
}

// The caller frees the bytes in any case.
static bool read_hex(const json_t *text, struct slice *bytes)
{
    const size_t size = json_string_length(text) / 2;
    uint8_t *data = json_is_string(text) ? malloc(size + 1) : NULL;
    *bytes = (struct slice){data, data ? size : 0};
    return data && hex_decode(data, size, json_string_value(text));
}

int public_log_find(struct public_log *log, struct call *call, const char *word)
{
    *log = (struct public_log){.call = call};
    json_t *fields = json_pack("{s:s, s:b}", "run", word, "look", true);
    json_t *answer = fields ? client_ask_quietly(call->home, "record_public", fields, CLIENT_PATIENCE_MS) : NULL;
    const bool fits = field_true(answer, "fits");
    json_decref(answer);
    if (!fits) return 0;
    const int status = client_ask(call, "record_public", json_pack("{s:s}", "run", word), CLIENT_PATIENCE_MS, &answer);
    snprintf(log->run, sizeof log->run, "%s", field_text(answer, "run", ""));
    json_decref(answer);
    return status;
}

void public_log_free(struct public_log *log)
{
    for (uint32_t i = 0; i < log->record.count; i++) {
        free_bytes(log->record.values[i]);
        free_bytes(log->record.certificates[i]);
    }
    free(log->record.values);
    free(log->record.certificates);
    free_bytes(log->record.replacements);
    free_bytes(log->signer.certificate);
    log->record = (struct record){0};
    log->signer = (struct record_member){0};
}

// Adds an empty entry, which the caller fills in.
static bool add_entry(struct public_log *log)
{
    struct record *r = &log->record;
    if (r->count == log->room) {
        const uint32_t room = log->room ? 2 * log->room : 256;
        struct slice *values = realloc(r->values, room * sizeof *values);
        if (values) r->values = values;
        struct slice *certificates = values ? realloc(r->certificates, room * sizeof *certificates) : NULL;
        if (!certificates) return false;
        r->certificates = certificates;
        log->room = room;
    }
    r->values[r->count] = r->certificates[r->count] = (struct slice){0};
    r->count++;
    return true;
}

enum core_err public_log_copy(struct public_log *log, const struct record *from)
{
    struct record *r = &log->record;
    for (uint32_t i = 0; i < from->count; i++)
        if (!add_entry(log) || !copy_bytes(from->values[i], &r->values[i]) ||
            !copy_bytes(from->certificates[i], &r->certificates[i]))
            return CORE_ERR_NO_MEMORY;
    return copy_bytes(from->replacements, &r->replacements) ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
}

// Takes `fields`.
static enum core_err ask(struct public_log *log, json_t *fields, json_t **answer)
{
    json_object_set_new(fields, "run", json_string(log->run));
    *answer = client_ask_once(log->call->home, "record_public", fields, CLIENT_PATIENCE_MS);
    if (client_interrupted()) return fail(log, CORE_ERR_INTERRUPTED, "");
    if (!*answer) return fail(log, CORE_ERR_UNREACHABLE, "the peer doesn't answer; 'mycel up --detach' starts it");
    if (!field_text(*answer, "run", NULL)) return fail(log, CORE_ERR_REFUSED, "the peer doesn't know the run any more");
    log->peer_entries = (uint32_t)field_number(*answer, "entries", 0);
    return CORE_ERR_OK;
}

static bool take_mesh(struct public_log *log, const json_t *answer)
{
    struct record *r = &log->record;
    struct slice charter = {0}, replacements = {0};
    struct certificate c;
    bool is_valid = read_hex(json_object_get(answer, "replacements"), &replacements);
    // The peer may know fewer replacements than the record that it continues.
    const bool are_more = is_valid && replacements.size > r->replacements.size;
    free_bytes(are_more ? r->replacements : replacements);
    if (are_more) r->replacements = replacements;
    log->is_replaced = field_true(answer, "is_replaced");
    log->train_bytes = (int64_t)field_number(answer, "train_bytes", -1);
    if (!is_valid || r->member_count) return is_valid;
    is_valid = read_hex(json_object_get(answer, "charter"), &charter) && !charter_decode(charter, &r->charter) &&
               read_hex(json_object_get(answer, "certificate"), &log->signer.certificate) &&
               !certificate_decode(log->signer.certificate, &c);
    free_bytes(charter);
    if (!is_valid) return false;
    r->signer = log->signer.id = c.key;
    r->members = &log->signer;
    r->member_count = 1;
    return true;
}

static enum core_err pull_page(struct public_log *log)
{
    struct record *r = &log->record;
    json_t *answer;
    enum core_err err = ask(log, json_pack("{s:I}", "from", (json_int_t)r->count), &answer);
    const json_t *page = json_object_get(answer, "decisions");
    bool is_valid = err || take_mesh(log, answer);
    for (size_t i = 0; !err && is_valid && i < json_array_size(page); i++) {
        const json_t *decision = json_array_get(page, i);
        is_valid = add_entry(log) && read_hex(json_array_get(decision, 0), &r->values[r->count - 1]) &&
                   read_hex(json_array_get(decision, 1), &r->certificates[r->count - 1]);
    }
    if (!is_valid) err = fail(log, CORE_ERR_MALFORMED, "the peer's answer can't be read");
    if (!err && !json_array_size(page) && r->count < log->peer_entries)
        err = fail(log, CORE_ERR_IO, "the peer can't read the run's decisions from its disk");
    json_decref(answer);
    return err;
}

enum core_err public_log_pull(struct public_log *log)
{
    enum core_err err = pull_page(log);
    while (!err && log->record.count < log->peer_entries) err = pull_page(log);
    if (err) return err;
    if (log->peer_entries < log->record.count)
        return fail(log, CORE_ERR_NOT_FOUND, "the peer has to catch up with the record");
    return log->record.count > 1 ? CORE_ERR_OK : fail(log, CORE_ERR_NOT_FOUND, "the stewards haven't begun the run");
}

enum core_err public_log_fetch(struct public_log *log, const struct core_hash *root, struct slice *bytes)
{
    char hex[2 * CORE_HASH_SIZE + 1];
    const int file = input_new_file();
    *bytes = (struct slice){0};
    if (file < 0) return fail(log, core_error_from_errno(errno), "no temporary file can be made; check $TMPDIR");
    const bool has_come = record_fetch_object(log->call->home, root, file);
    const enum core_err err = has_come ? record_file_read(file, UINT64_MAX, bytes) : CORE_ERR_NOT_FOUND;
    close(file);
    if (has_come) return err;
    if (client_interrupted()) return fail(log, CORE_ERR_INTERRUPTED, "");
    hex_encode(hex, root->bytes, sizeof root->bytes);
    snprintf(log->why, sizeof log->why,
             "the object %.16s can't be fetched: no steward that answers has it, or $TMPDIR is full", hex);
    return err;
}

enum core_err public_log_sign(struct public_log *log, uint32_t size, const struct tlog_hash *root, struct slice *note)
{
    char hex[2 * TLOG_HASH_SIZE + 1];
    json_t *answer;
    *note = (struct slice){0};
    hex_encode(hex, root->bytes, sizeof root->bytes);
    enum core_err err = ask(log, json_pack("{s:I, s:s}", "size", (json_int_t)size, "root", hex), &answer);
    if (!err && !read_hex(json_object_get(answer, "checkpoint"), note))
        err = fail(log, CORE_ERR_NOT_FOUND, "the peer has to catch up with the record");
    json_decref(answer);
    return err;
}

static enum core_err get_object(void *log, const struct core_hash *root, enum public_object_kind kind,
                                struct slice *bytes)
{
    (void)kind;
    return public_log_fetch(log, root, bytes);
}

enum core_err public_log_read(struct public_log *log, struct public_reader *reader)
{
    reader->record = &log->record;
    reader->source = (struct public_source){get_object, log};
    reader->why = log->why;
    enum core_err err = public_log_pull(log);
    if (!err) err = public_reader_open(reader);
    while (!err && public_reader_has_round(reader) && !public_reader_lacks_roster(reader))
        err = public_reader_take_round(reader);
    if (!err) public_reader_mark_void(reader);
    return err;
}
