// The verbs serve receipt and serve verify: show the signed receipt of an answer, or repeat the answer for comparison
// (llm/node/serve/http/replay.h).
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/file.h"
#include "node/control/control_server.h"
#include "llm/node/serve/verbs.h"
#include "llm/node/serve/http/receipt.h"
#include "llm/node/serve/http/replay.h"
#include "llm/node/serve/serving.h"

enum { REQUEST_FILE_MAX = 4 << 20 };

struct verifying {
    struct serving *all;
    uint64_t number;
    json_t *receipt;
};

void verb_serve_receipt(struct serving *all, struct session *s)
{
    const char *id = session_text(s, "id");
    json_t *receipt = all->api && id ? api_receipt(all->api, id) : NULL;
    if (receipt)
        session_end(s, 0, json_pack("{s:o}", "receipt", receipt));
    else
        session_fail(s, CORE_ERR_NOT_FOUND,
                     "take the 'id' of an answer: the last 1024 have one, until the peer restarts",
                     "receipt '%.64s' not found", id ? id : "");
}

static void closed(struct session *s)
{
    struct verifying *v = s->state;
    if (v->number && v->all->api) replay_drop(v->all->api, v->number);
    json_decref(v->receipt);
    free(v);
}

static void tick(struct session *s, uint64_t now_ms)
{
    struct verifying *v = s->state;
    struct request_error why = {0};
    struct replayed r = {0};
    (void)now_ms;
    if (!v->all->api) {
        session_fail(s, CORE_ERR_FAILED, "`mycel serve NAME` serves it", "the model is no longer served");
        return;
    }
    if (!replay_take(v->all->api, v->number, &r, &why)) return;
    v->number = 0;
    if (why.status) {
        const bool documents = why.code && strcmp(why.code, "documents_missing") == 0;
        session_fail(s, why.status == 503 ? CORE_ERR_WOULD_BLOCK : CORE_ERR_FAILED,
                     documents ? "run this command there" : "this peer needs the model, and the run if one trained it",
                     "%s", why.message);
        return;
    }
    if (!r.same) {
        json_decref(r.texts);
        session_fail(s, CORE_ERR_VERIFY_FAILED, "ask the peer that signed it which mycel version it ran",
                     "verification failed: this peer's answer differs from the receipt");
        return;
    }
    const json_t *signer = json_array_get(json_object_get(v->receipt, "parts"), 0);
    session_end(s, 0,
                json_pack("{s:i, s:O, s:o, s:O}", "tokens", (int)r.tokens, "text", json_array_get(r.texts, 0), "texts",
                          r.texts, "signed_by", json_object_get(signer, "id")));
}

// Reads a whole file of the client. False: it can't be read.
static bool read_request(int file, uint8_t **data, size_t *size)
{
    struct stat status;
    *data = NULL;
    if (fstat(file, &status) || !S_ISREG(status.st_mode) || status.st_size > REQUEST_FILE_MAX) return false;
    *size = (size_t)status.st_size;
    *data = malloc(*size + 1);
    return *data && !file_read_at(file, *data, *size, 0);
}

void verb_serve_verify(struct serving *all, struct session *s)
{
    json_t *receipt = json_object_get(s->request, "receipt");
    const int file = session_take_file(s);
    uint8_t *request = NULL;
    size_t size = 0;
    const bool read = file >= 0 && read_request(file, &request, &size);
    if (file >= 0) close(file);
    struct verifying *v = read ? calloc(1, sizeof *v) : NULL;
    struct request_error why = {0};
    if (!read)
        session_fail(s, CORE_ERR_USAGE, "give the JSON that was asked, in a file of at most 4 MiB",
                     "the request can't be read");
    else if (!receipt_is_signed(receipt))
        session_fail(s, CORE_ERR_BAD_SIGNATURE, "take it as `mycel serve receipt ID` printed it",
                     "invalid signature: the receipt isn't signed, or was changed");
    else if (!all->api)
        session_fail(s, CORE_ERR_NOT_FOUND, "`mycel serve NAME` serves it", "no model is served here");
    else if (!v || !(v->number = replay_begin(all->api, receipt, (struct slice){request, size}, &why)))
        session_fail(s, why.status == 404 ? CORE_ERR_NOT_FOUND : CORE_ERR_FAILED,
                     "`mycel serve NAME` serves a model; the request is the JSON that was asked", "%s",
                     v ? why.message : "out of memory");
    free(request);
    if (!v || !v->number) {
        free(v);
        return;
    }
    v->all = all;
    v->receipt = json_incref(receipt);
    s->state = v;
    s->hooks = (struct session_hooks){.tick = tick, .closed = closed};
}
