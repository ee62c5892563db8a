#include "llm/tools/hub/transfer.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "core/file.h"
#include "tools/cli/client.h"
#include "tools/cli/curl.h"
#include "tools/open/hub_home.h"
#include "llm/tools/hub/reply.h"

enum {
    STALLED_S = 60,
    CONNECT_S = 30,
    TRIES = 5,         // of a request that may succeed a little later
    WAIT_MOST_S = 300  // in all, before the last one: the hub counts requests of five minutes
};

struct transfer {
    struct curl_client curl;
    const struct output *out;
    struct reply reply;
    char endpoint[TRANSFER_URL_SIZE / 2], token[HUB_TOKEN_SIZE];
};

// ---- opening ----

enum core_err transfer_open(struct transfer **out, const struct output *told, char why[TRANSFER_WHY_SIZE])
{
    struct transfer *t = calloc(1, sizeof *t);
    *out = NULL;
    if (!t) return CORE_ERR_NO_MEMORY;
    t->out = told;
    if (!curl_client_open(&t->curl)) {
        snprintf(why, TRANSFER_WHY_SIZE, "downloading models needs " CURL_MISSING);
        transfer_close(t);
        return CORE_ERR_NOT_FOUND;
    }
    const char *endpoint = getenv("HF_ENDPOINT");
    snprintf(t->endpoint, sizeof t->endpoint, "%s", endpoint && *endpoint ? endpoint : "https://huggingface.co");
    for (size_t size = strlen(t->endpoint); size && t->endpoint[size - 1] == '/';) t->endpoint[--size] = 0;
    hub_home_token(t->token);
    *out = t;
    return CORE_ERR_OK;
}

void transfer_close(struct transfer *t)
{
    if (!t) return;
    curl_client_close(&t->curl);
    explicit_bzero(t->token, sizeof t->token);
    free(t);
}

const char *transfer_endpoint(const struct transfer *t)
{
    return t->endpoint;
}

const char *transfer_next(const struct transfer *t)
{
    return t->reply.next;
}

// ---- asking ----

// Where the bytes go: into memory, or to the end of a file.
struct sink {
    struct transfer *t;
    char *text;
    size_t size, most;
    int file;
    uint64_t begun, file_size;  // bytes that lie there, and in all
    bool resumed;               // the existing part wasn't requested
    transfer_told *report;
    void *context;
    enum core_err err;
};

static enum core_err take_text(struct sink *s, const char *data, size_t size)
{
    if (size > s->most - s->size) return CORE_ERR_TOO_LARGE;
    char *grown = realloc(s->text, s->size + size + 1);
    if (!grown) return CORE_ERR_NO_MEMORY;
    s->text = grown;
    memcpy(s->text + s->size, data, size);
    s->size += size;
    s->text[s->size] = 0;
    return CORE_ERR_OK;
}

static enum core_err take_file(struct sink *s, const char *data, size_t size)
{
    long status = 0;
    if (s->resumed) s->t->curl.library.easy_getinfo(s->t->curl.handle, CURLINFO_RESPONSE_CODE, &status);
    s->resumed = false;
    if (status == 200) {  // it begins anew whatever was asked
        if (ftruncate(s->file, 0) != 0) return core_error_from_errno(errno);
        s->begun = 0;
    }
    if (size > s->file_size - s->begun) return CORE_ERR_MALFORMED;
    enum core_err err = file_write_at(s->file, (struct slice){(const uint8_t *)data, size}, s->begun);
    s->begun += size;
    if (!err && s->report) s->report(s->context, s->begun);
    return err;
}

static size_t take(char *data, size_t one, size_t count, void *context)
{
    struct sink *s = context;
    s->err = s->file < 0 ? take_text(s, data, one * count) : take_file(s, data, one * count);
    return s->err ? 0 : one * count;
}

static size_t take_header(char *line, size_t one, size_t count, void *context)
{
    struct transfer *t = context;
    reply_header(&t->reply, line, one * count);
    return one * count;
}

// One try. `*status`: of its reply, 0 without one.
static enum core_err try_once(struct transfer *t, const char *path, struct sink *s, long *status, char *why)
{
    char url[TRANSFER_URL_SIZE], range[32];
    CURL *c = t->curl.handle;
    *status = 0;
    t->reply = (struct reply){0};
    snprintf(url, sizeof url, "%s/%s", t->endpoint, path);
    curl_client_begin(&t->curl, url);
    t->curl.library.easy_setopt(c, CURLOPT_FOLLOWLOCATION, 1L);
    t->curl.library.easy_setopt(c, CURLOPT_MAXREDIRS, 5L);
    t->curl.library.easy_setopt(c, CURLOPT_FAILONERROR, 1L);
    t->curl.library.easy_setopt(c, CURLOPT_CONNECTTIMEOUT, (long)CONNECT_S);
    t->curl.library.easy_setopt(c, CURLOPT_LOW_SPEED_LIMIT, 1L);
    t->curl.library.easy_setopt(c, CURLOPT_LOW_SPEED_TIME, (long)STALLED_S);
    t->curl.library.easy_setopt(c, CURLOPT_WRITEFUNCTION, take);
    t->curl.library.easy_setopt(c, CURLOPT_WRITEDATA, s);
    t->curl.library.easy_setopt(c, CURLOPT_HEADERFUNCTION, take_header);
    t->curl.library.easy_setopt(c, CURLOPT_HEADERDATA, t);
    if (t->token[0]) {  // libcurl sends it to no other host that the hub sends us on to
        t->curl.library.easy_setopt(c, CURLOPT_HTTPAUTH, (long)CURLAUTH_BEARER);
        t->curl.library.easy_setopt(c, CURLOPT_XOAUTH2_BEARER, t->token);
    }
    if (s->begun) {
        snprintf(range, sizeof range, "%llu-", (unsigned long long)s->begun);
        t->curl.library.easy_setopt(c, CURLOPT_RANGE, range);
    }
    const CURLcode code = t->curl.library.easy_perform(c);
    t->curl.library.easy_getinfo(c, CURLINFO_RESPONSE_CODE, status);
    if (code == CURLE_OK) return CORE_ERR_OK;
    if (client_interrupted()) return CORE_ERR_INTERRUPTED;
    if (code == CURLE_HTTP_RETURNED_ERROR) return reply_error(&t->reply, *status, t->token[0], why);
    if (s->err) {
        snprintf(why, TRANSFER_WHY_SIZE, "the hub's data can't be saved: %s", core_error_text(s->err));
        return s->err;
    }
    snprintf(why, TRANSFER_WHY_SIZE, "%s can't be reached: %s", t->endpoint, t->curl.library.easy_strerror(code));
    return CORE_ERR_UNREACHABLE;
}

// False after an interrupt.
static bool pause_before_retry(uint32_t seconds)
{
    const struct timespec step = {.tv_nsec = 100000000};
    for (uint64_t i = 0; i < 10 * (uint64_t)seconds && !client_interrupted(); i++) nanosleep(&step, NULL);
    return !client_interrupted();
}

static enum core_err ask(struct transfer *t, const char *path, struct sink *s, char *why)
{
    uint32_t left = WAIT_MOST_S;
    long status;
    for (uint32_t tries = 1;; tries++) {
        const enum core_err err = try_once(t, path, s, &status, why);
        const uint32_t wait = t->reply.waits ? t->reply.wait_s : 1u << (tries - 1);
        if (err != CORE_ERR_UNREACHABLE || !reply_passes(status) || tries == TRIES || wait > left) return err;
        left -= wait;
        if (wait > 1) output_note(t->out, "The hub returned HTTP %ld; retrying in %u s.", status, wait);
        if (!pause_before_retry(wait)) return CORE_ERR_INTERRUPTED;
    }
}

enum core_err transfer_text(struct transfer *t, const char *path, size_t most, char **out, char why[TRANSFER_WHY_SIZE])
{
    struct sink s = {.t = t, .file = -1, .most = most};
    enum core_err err = ask(t, path, &s, why);
    if (!err && t->reply.cut) {
        snprintf(why, TRANSFER_WHY_SIZE, "the hub's list has an invalid link to its next page");
        err = CORE_ERR_MALFORMED;
    }
    if (!err && !s.text) err = take_text(&s, "", 0);
    if (err) free(s.text);
    *out = err ? NULL : s.text;
    return err;
}

enum core_err transfer_file(struct transfer *t, const char *from, const char *path, uint64_t size, transfer_told *told,
                            void *context, char why[TRANSFER_WHY_SIZE])
{
    struct sink s = {.t = t, .file_size = size, .report = told, .context = context};
    struct stat st;
    s.file = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0666);
    enum core_err err = s.file < 0 || fstat(s.file, &st) != 0 ? core_error_from_errno(errno) : CORE_ERR_OK;
    if (!err) {
        s.begun = (uint64_t)st.st_size < size ? (uint64_t)st.st_size : 0;
        s.resumed = s.begun > 0;
        if (!s.begun && ftruncate(s.file, 0) != 0) err = core_error_from_errno(errno);
    }
    if (err) snprintf(why, TRANSFER_WHY_SIZE, "%s can't be written: %s", path, core_error_text(err));
    if (!err && size) err = ask(t, from, &s, why);
    if (!err && s.begun != size) {
        snprintf(why, TRANSFER_WHY_SIZE, "incomplete download: the hub sent %llu of %llu bytes",
                 (unsigned long long)s.begun, (unsigned long long)size);
        err = CORE_ERR_MALFORMED;
    }
    if (s.file >= 0) close(s.file);
    return err;
}
