#include "llm/tools/record/rounds.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "runs/train/cut.h"
#include "runs/train/manifest.h"
#include "llm/model/tensors.h"
#include "tools/cli/client.h"
#include "tools/cli/input.h"

// Members keep the parameters of at least every tenth round, the newest ones (llm/node/models/old_rounds.h).
enum { MISSES_MAX = 11, SILENCE_MS = 60000 };

static bool lists_object(const struct record_folder *f, const struct core_hash *root)
{
    char name[RECORD_FILE_NAME];
    record_object_name(root, false, name);
    return record_folder_lists(f, name);
}

void followed_rounds_note_kept(struct followed_rounds *r, const struct record_folder *f)
{
    for (struct followed_round *round = r->of; round < r->of + r->count; round++)
        round->is_kept = round->is_kept || lists_object(f, &round->params);
}

enum core_err followed_rounds_read(struct followed_rounds *r, const struct record_folder *f)
{
    static struct manifest m;
    const struct record *log = &f->record;
    struct core_hash run;
    if (!r->entries && run_spec_decode(log->values[0], &r->spec, &run)) return CORE_ERR_MALFORMED;
    struct followed_round *grown = realloc(r->of, ((size_t)r->count + log->count) * sizeof *grown);
    if (!grown) return CORE_ERR_NO_MEMORY;
    r->of = grown;
    if (!r->entries) r->of[r->count++] = (struct followed_round){.params = r->spec.params};
    for (r->entries += !r->entries; r->entries < log->count; r->entries++) {
        if (value_kind_of(log->values[r->entries]) != VALUE_MANIFEST) continue;
        if (manifest_decode(log->values[r->entries], &m)) return CORE_ERR_MALFORMED;
        if (m.round == r->count) r->of[r->count++] = (struct followed_round){.params = m.params};
        r->has_ended = m.state == RUN_DONE || m.state == RUN_CANCELLED;
    }
    followed_rounds_note_kept(r, f);
    r->has_data = r->has_data || lists_object(f, &r->spec.dataset);
    r->has_base = r->has_base || !r->spec.has_base || lists_object(f, &r->spec.base);
    return CORE_ERR_OK;
}

static bool is_wanted(const struct followed_round *round)
{
    return !round->is_kept && round->tries < ROUND_TRIES;
}

uint32_t followed_rounds_first_wanted(const struct followed_rounds *r)
{
    uint32_t round = 0;
    while (round < r->count && !is_wanted(&r->of[round])) round++;
    return round;
}

bool record_fetch_object(const char *home, const struct core_hash *root, int file)
{
    struct control_client control = {.fd = -1};
    char hex[2 * CORE_HASH_SIZE + 1], request[sizeof hex + 64];
    const char *line;
    json_t *answer = NULL;
    hex_encode(hex, root->bytes, sizeof root->bytes);
    snprintf(request, sizeof request, "{\"verb\":\"store_get\",\"object\":\"%s\"}", hex);
    if (control_connect(&control, home)) return false;
    enum core_err err = control_request_file(&control, request, file);
    while (!err && !json_object_get(answer, "exit") && !client_interrupted()) {
        json_decref(answer);
        err = control_next_line(&control, SILENCE_MS, &line);
        answer = err ? NULL : json_loads(line, 0, NULL);
    }
    const bool has_come = field_number(answer, "exit", 1) == 0;
    json_decref(answer);
    control_close(&control);
    return has_come;
}

// The file has the tensors one after the other.
static int add_params(const struct model_config *config, struct followed_round *round, int file, struct record_draft *d)
{
    static struct slice parts[CONFIG_TENSORS_MAX];
    const uint32_t count = tensors_count(config);
    struct stat st;
    size_t size = 0;
    for (uint32_t i = 0; i < count; i++) size += tensors_at(config, i).count * sizeof(float);
    const bool is_whole = !fstat(file, &st) && (uint64_t)st.st_size == size;
    uint8_t *bytes = is_whole ? mmap(NULL, size, PROT_READ, MAP_PRIVATE, file, 0) : MAP_FAILED;
    if (bytes == MAP_FAILED) return 0;
    for (uint32_t i = 0; i < count; i++)
        parts[i] = (struct slice){i ? parts[i - 1].data + parts[i - 1].size : bytes,
                                  tensors_at(config, i).count * sizeof(float)};
    const int status = record_draft_add_object(d, &round->params, parts, count);
    round->is_kept = !status;
    munmap(bytes, size);
    return status;
}

int followed_rounds_fetch(struct followed_rounds *r, struct record_draft *d)
{
    int status = 0, misses = 0;
    // This peer may still be computing the newest parameters.
    for (uint32_t i = r->count - !r->has_ended; i-- > 0 && !status && !client_interrupted();) {
        struct followed_round *round = &r->of[i];
        if (!is_wanted(round)) continue;
        const int file = misses < MISSES_MAX ? input_new_file() : -1;
        if (file >= 0 && record_fetch_object(d->call->home, &round->params, file))
            status = add_params(spec_model(&r->spec), round, file, d);
        if (file >= 0) close(file);
        misses = round->is_kept ? 0 : misses + 1;
        round->tries++;
    }
    return status;
}

json_t *followed_rounds_missed(const struct followed_rounds *r, uint32_t *count)
{
    json_t *list = json_array(), *range = NULL;
    *count = 0;
    for (uint32_t round = 1; round < r->count; round++) {
        if (r->of[round - 1].is_kept && r->has_data && r->has_base) {
            range = NULL;
            continue;
        }
        if (!range) json_array_append_new(list, range = json_pack("[I, I]", (json_int_t)round, (json_int_t)round));
        json_integer_set(json_array_get(range, 1), round);
        ++*count;
    }
    return list;
}
