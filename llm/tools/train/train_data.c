#include "llm/tools/train/train_data.h"

#include <string.h>
#include <unistd.h>

#include "tools/cli/client.h"
#include "tools/store/offers.h"
#include "tools/cli/input.h"
#include "tools/store/store_lookup.h"

enum { DIGITS_LEAST = 4 };

// A data set's hash, or its first digits.
static bool is_hash(const char *text)
{
    const size_t size = strlen(text);
    return size >= DIGITS_LEAST && size <= 2 * CORE_HASH_SIZE && strspn(text, "0123456789abcdefABCDEF") == size;
}

static bool could_be_own(const char *word)
{
    char name[NAME_RESOLUTION_NAME_SIZE];
    return word && !input_is_standard(word) && name_resolution_name(word, name) && !strpbrk(name, "./");
}

// Those of 'data ls'. They are asked for only where a word could be one of them; without an answer there is no going
// on, since the file that is called so may be the private text itself.
static int ask_texts(struct call *call, json_t **texts)
{
    const char *word;
    bool any =
        could_be_own(args_text(&call->args, "held-out", NULL)) || could_be_own(args_text(&call->args, "test", NULL));
    for (size_t i = 0; (word = args_nth(&call->args, "data", i)); i++) any |= could_be_own(word);
    *texts = any ? client_ask_once(call->home, "data", NULL, CLIENT_PATIENCE_MS) : NULL;
    if (!any || *texts) return 0;
    return client_ask(call, "data", NULL, CLIENT_PATIENCE_MS, texts);
}

static const json_t *text_called(const json_t *texts, const char *name)
{
    const json_t *text;
    size_t i;
    json_array_foreach(json_object_get(texts, "data"), i,
                       text) if (strcmp(field_text(text, "name", ""), name) == 0) return text;
    return NULL;
}

static int look_up(const struct call *call, const json_t *texts, const char *word, enum name_resolution *meant)
{
    char name[NAME_RESOLUTION_NAME_SIZE];
    const json_t *text = name_resolution_name(word, name) ? text_called(texts, name) : NULL;
    const bool may_be_offer = !text && name_resolution_name(word, name) && could_be_own(word);
    if (may_be_offer && offers_have(call, name, false)) return offers_refuse(call, name, "training");
    const struct name_resolution_found found = {
        .file = access(word, F_OK) == 0, .name = text != NULL, .private = field_true(text, "private")};
    *meant = input_is_standard(word) ? NAME_RESOLUTION_FILE : name_resolution_of(word, found);
    return *meant == NAME_RESOLUTION_BOTH
               ? name_resolution_refuse(call, word, "a file or folder", "a text of 'mycel data ls'")
               : 0;
}

// Where only files can stand.
static int check_files(const struct call *call, const json_t *texts, const char *flag, const char *word)
{
    enum name_resolution meant;
    const int status = look_up(call, texts, word, &meant);
    if (status || meant != NAME_RESOLUTION_NAME) return status;
    output_error(&call->out, "USAGE", "'%s' is a name, and %s; write ./%s for a file that is called so", word, flag,
                 word);
    return core_error_exit(CORE_ERR_USAGE);
}

static void choose_name(struct call *call, const json_t *texts, struct train_data *out)
{
    json_t *kept = NULL;
    if (text_called(texts, out->name)) {
        out->from = TRAIN_FROM_OWN;
    } else if (is_hash(out->name)) {
        out->from = TRAIN_FROM_HASH;
    } else if ((kept = store_lookup_find(call, out->name))) {
        const char *slash = strrchr(out->name, '/');
        const bool data = store_lookup_is(kept, slash ? slash + 1 : out->name, "data");
        out->from = data ? TRAIN_FROM_RUN : TRAIN_FROM_STORE;
        if (data) snprintf(out->set, sizeof out->set, "%s", field_text(kept, "object", ""));
    }
    json_decref(kept);
}

int train_data_choose(struct call *call, struct train_data *out)
{
    const struct args *args = &call->args;
    const char *word, *first = args_nth(args, "data", 0), *held_out = args_text(args, "held-out", NULL);
    const bool several = first && args_nth(args, "data", 1);
    enum name_resolution meant = NAME_RESOLUTION_FILE;
    json_t *texts;
    *out = (struct train_data){0};
    int status = ask_texts(call, &texts);
    if (!status && held_out) status = check_files(call, texts, "--held-out takes files", held_out);
    if (!status && args_has(args, "test"))
        status = check_files(call, texts, "--test takes files", args_text(args, "test", ""));
    for (size_t i = 0; several && !status && (word = args_nth(args, "data", i)); i++)
        status = check_files(call, texts, "several --data are files", word);
    if (!status && first && !several) status = look_up(call, texts, first, &meant);
    if (!status && meant != NAME_RESOLUTION_FILE && name_resolution_name(first, out->name)) {
        snprintf(out->set, sizeof out->set, "%s", out->name);
        // A path that isn't there is told as such.
        if (meant == NAME_RESOLUTION_NAME || !strchr(first, '/')) choose_name(call, texts, out);
        if (meant == NAME_RESOLUTION_NAME && out->from == TRAIN_FROM_FILES)
            out->from = TRAIN_FROM_HASH;  // the peer says so
    }
    // Another member's offer has no priority over a file, or over a name in the store.
    const bool is_unknown = out->name[0] && out->from == TRAIN_FROM_FILES && access(first, F_OK) != 0;
    if (!status && is_unknown && offers_have(call, out->name, true))
        status = offers_refuse(call, out->name, "training");
    json_decref(texts);
    return status;
}

bool train_data_whole(const struct train_data *data)
{
    return data->from != TRAIN_FROM_FILES && data->from != TRAIN_FROM_STORE;
}
