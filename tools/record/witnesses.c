#include "tools/record/witnesses.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/json_values.h"
#include "tools/cli/client.h"
#include "tools/cli/curl.h"

enum {
    REQUEST_S = 30,
    REQUESTS_MAX = 4,      // for one cosignature, while other exports move the witness on
    ANSWER_MAX = 64 << 10  // bytes: it may sign with several keys
};

int witnesses_read(const struct call *call, bool asks, struct witnesses *all)
{
    const char *text, *problem = NULL;
    for (all->count = 0; !problem && (text = args_nth(&call->args, "witness", all->count)); all->count++) {
        struct witness *w = &all->of[all->count];
        const char *rest = "";
        *w = (struct witness){0};
        const enum core_err err = checkpoint_witness_read(text, &w->key, &rest);
        if (*rest == '@') w->url = rest + 1;
        const bool is_http = w->url && (strncmp(w->url, "https://", 8) == 0 || strncmp(w->url, "http://", 7) == 0);
        if (err == CORE_ERR_UNSUPPORTED)
            problem = "that is no witness's key for Ed25519 cosignatures (type 4)";
        else if (err || (*rest && !w->url))
            problem = "expected a witness's verifier key, NAME+ID+KEY, as its operator publishes it";
        else if (asks && !is_http)
            problem = "add the witness's address behind its key: KEY@https://HOST/PATH";
    }
    if (!problem) return 0;
    output_error(&call->out, "USAGE", "invalid --witness, number %u: %s", all->count, problem);
    return core_error_exit(CORE_ERR_USAGE);
}

// ---- asking ----

struct exchange {
    struct curl_client curl;
    const struct record_folder *folder;
    struct tlog_hash *leaves;
    uint8_t request[CHECKPOINT_REQUEST_MAX];
    uint8_t note[CHECKPOINT_MAX + ANSWER_MAX];  // the checkpoint with the cosignatures so far, and then the answer
    size_t note_size, answer_size;
    char why[RECORD_WHY_SIZE];
};

static size_t take_answer(char *data, size_t one, size_t count, void *context)
{
    struct exchange *x = context;
    const size_t size = one * count;
    if (size > ANSWER_MAX - x->answer_size) return 0;
    memcpy(x->note + x->note_size + x->answer_size, data, size);
    x->answer_size += size;
    return size;
}

static enum core_err refuse(struct exchange *x, enum core_err err, const char *why)
{
    snprintf(x->why, sizeof x->why, "%s", why);
    return err;
}

static enum core_err post(struct exchange *x, const struct witness *w, long *status)
{
    struct curl_client *c = &x->curl;
    struct writer body = writer_over(x->request, sizeof x->request);
    char *url;
    if (!c->handle && !curl_client_open(c)) return refuse(x, CORE_ERR_NOT_FOUND, "asking it needs " CURL_MISSING);
    if (asprintf(&url, "%s%sadd-checkpoint", w->url, w->url[strlen(w->url) - 1] == '/' ? "" : "/") < 0)
        return refuse(x, CORE_ERR_NO_MEMORY, "out of memory");
    checkpoint_request_write(&body, x->folder->note, x->leaves, w->size, x->folder->record.count);
    check(!body.overflowed);
    x->answer_size = 0;
    curl_client_begin(c, url);
    c->library.easy_setopt(c->handle, CURLOPT_TIMEOUT, (long)REQUEST_S);
    c->library.easy_setopt(c->handle, CURLOPT_POSTFIELDSIZE, (long)body.size);
    c->library.easy_setopt(c->handle, CURLOPT_POSTFIELDS, x->request);
    c->library.easy_setopt(c->handle, CURLOPT_WRITEFUNCTION, take_answer);
    c->library.easy_setopt(c->handle, CURLOPT_WRITEDATA, x);
    const CURLcode code = c->library.easy_perform(c->handle);
    c->library.easy_getinfo(c->handle, CURLINFO_RESPONSE_CODE, status);
    free(url);
    if (code == CURLE_OK) return CORE_ERR_OK;
    if (client_interrupted()) return refuse(x, CORE_ERR_INTERRUPTED, "interrupted");
    if (code == CURLE_WRITE_ERROR) return refuse(x, CORE_ERR_MALFORMED, "its answer is too long");
    snprintf(x->why, sizeof x->why, "it can't be reached: %s", c->library.easy_strerror(code));
    return CORE_ERR_UNREACHABLE;
}

// Keeps only the line of the key that the user named.
static enum core_err take_cosignature(struct exchange *x, const struct witness *w)
{
    struct slice line;
    uint64_t time_s;
    if (checkpoint_cosigned_by((struct slice){x->note, x->note_size + x->answer_size}, &w->key, &time_s, &line))
        return refuse(x, CORE_ERR_BAD_SIGNATURE, "its answer has no valid cosignature by the key that you gave");
    if (x->note_size + line.size > CHECKPOINT_MAX)
        return refuse(x, CORE_ERR_TOO_LARGE, "the checkpoint has no room for another cosignature");
    memmove(x->note + x->note_size, line.data, line.size);
    x->note_size += line.size;
    return CORE_ERR_OK;
}

static enum core_err ask(struct exchange *x, struct witness *w)
{
    static const char fork[] = "it has cosigned another history of this log, which this one doesn't continue";
    const uint64_t count = x->folder->record.count;
    if (w->size > count) w->size = 0;
    for (int requests = 0; requests < REQUESTS_MAX; requests++) {
        const uint64_t sent = w->size;
        long status = 0;
        const enum core_err err = post(x, w, &status);
        if (err) return err;
        if (status == 200) w->size = count;
        if (status == 200) return take_cosignature(x, w);
        if (status == 422) return refuse(x, CORE_ERR_VERIFY_FAILED, fork);
        if (status == 403 || status == 404)
            return refuse(x, CORE_ERR_REFUSED,
                          "it doesn't know this log or its key; check its address, and have its operator register the "
                          "origin and the key in " RECORD_KEY);
        snprintf(x->why, sizeof x->why, "it answered with HTTP status %ld", status);
        if (status != 409) return status >= 500 || status == 429 ? CORE_ERR_UNREACHABLE : CORE_ERR_REFUSED;
        if (!checkpoint_conflict_read((struct slice){x->note + x->note_size, x->answer_size}, &w->size))
            return CORE_ERR_MALFORMED;
        if (w->size == sent) return refuse(x, CORE_ERR_VERIFY_FAILED, fork);  // the same size, but another root
        if (w->size <= count) continue;
        snprintf(x->why, sizeof x->why,
                 "it has cosigned %llu entries of this log, and this record has %llu: it is older, or another history",
                 (unsigned long long)w->size, (unsigned long long)count);
        return CORE_ERR_REFUSED;
    }
    return CORE_ERR_REFUSED;
}

static void ask_unless_cosigned(const struct call *call, struct exchange *x, struct witness *w)
{
    struct slice line;
    uint64_t time_s;
    enum core_err err = checkpoint_cosigned_by((struct slice){x->note, x->note_size}, &w->key, &time_s, &line);
    if (err == CORE_ERR_NOT_FOUND)
        err = ask(x, w);
    else if (err)
        (void)refuse(x, err, "the checkpoint has a false cosignature in its name");
    if (err && err != w->err && err != CORE_ERR_INTERRUPTED)
        output_error(&call->out, core_error_name(err), "the witness %s hasn't cosigned the record: %s", w->key.name,
                     x->why);
    w->err = err;
}

int witnesses_ask(struct witnesses *all, const struct record_folder *f, struct slice earlier, struct record_draft *d)
{
    const bool is_same_log = earlier.size >= f->note.size && memcmp(earlier.data, f->note.data, f->note.size) == 0;
    const struct slice note = is_same_log ? earlier : f->note;
    if (!all->count) return is_same_log ? record_draft_set_checkpoint(d, note) : 0;
    struct exchange *x = calloc(1, sizeof *x);
    if (x) x->leaves = record_leaves(&f->record);
    if (!x || !x->leaves) {
        free(x);
        output_error(&d->call->out, "NO_MEMORY", "out of memory for the log's hashes");
        return core_error_exit(CORE_ERR_NO_MEMORY);
    }
    x->folder = f;
    x->note_size = note.size;
    memcpy(x->note, note.data, note.size);
    for (uint32_t i = 0; i < all->count; i++) ask_unless_cosigned(d->call, x, &all->of[i]);
    const int status = record_draft_set_checkpoint(d, (struct slice){x->note, x->note_size});
    curl_client_close(&x->curl);
    free(x->leaves);
    free(x);
    return status;
}

int witnesses_status(const struct witnesses *all)
{
    enum core_err err = CORE_ERR_OK;
    for (uint32_t i = 0; i < all->count; i++)
        if (!err || all->of[i].err == CORE_ERR_VERIFY_FAILED) err = all->of[i].err;
    return core_error_exit(err);
}

// ---- checking and reporting ----

enum core_err witnesses_check(const struct witnesses *all, struct record_folder *f, json_t **list)
{
    *list = json_array();
    for (const struct witness *w = all->of; w < all->of + all->count; w++) {
        uint64_t time_s;
        const enum core_err err = record_folder_witnessed(f, &w->key, &time_s);
        if (err) return err;
        json_array_append_new(*list, json_pack("{s:s, s:o}", "name", w->key.name, "time", json_time(time_s)));
    }
    return CORE_ERR_OK;
}

void witnesses_print(const json_t *list)
{
    size_t i;
    json_t *w;
    json_array_foreach(list, i, w)
    {
        printf("The witness %s cosigned this checkpoint at %s.\n", field_text(w, "name", ""),
               field_text(w, "time", "a time beyond the calendar"));
    }
}

void witnesses_add_origin(const struct record_folder *f, json_t *report)
{
    char key[CHECKPOINT_KEY_SIZE];
    checkpoint_key_text(f->checkpoint.name, &f->record.signer, key);
    json_object_set_new(report, "log", json_string(f->checkpoint.name));
    json_object_set_new(report, "log_key", json_string(key));
}

void witnesses_note_origin(const struct call *call, const json_t *report)
{
    if (call->out.quiet) return;
    fprintf(stderr, "To be cosigned (--witness), it must be registered with the witness:\n  origin %s\n  key    %s\n",
            field_text(report, "log", ""), field_text(report, "log_key", ""));
}
