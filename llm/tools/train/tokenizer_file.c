#include "llm/tools/train/tokenizer_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "llm/model/files/blank.h"
#include "llm/model/files/error_text.h"
#include "llm/model/files/hf_tokenizer.h"
#include "llm/model/files/json.h"
#include "llm/tools/hub/hub.h"
#include "llm/tools/hub/name.h"
#include "llm/tools/hub/transfer.h"
#include "runs/ledger/record/folder.h"
#include "tools/cli/client.h"

enum { TEXT_MAX = 128 << 20, WHY_SIZE = TRANSFER_WHY_SIZE };

// Only the first is needed. The others name the special tokens.
enum { FILES = 3 };
static const char *const files[FILES] = {"tokenizer.json", "tokenizer_config.json", "config.json"};

static enum core_err convert(const struct slice texts[FILES], struct gguf_writer *out, char *why)
{
    struct hf_tokenizer in = {0};
    enum core_err err = json_read(&in.tokenizer, texts[0], files[0], why);
    if (!err && texts[1].size) err = json_read(&in.settings, texts[1], files[1], why);
    if (!err && texts[2].size) err = json_read(&in.config, texts[2], files[2], why);
    if (!err) err = hf_tokenizer_read(&in, hf_tokenizer_count(&in), out, why);
    json_decref(in.tokenizer);
    json_decref(in.settings);
    json_decref(in.config);
    return err;
}

static enum core_err read_from_hub(struct call *call, const char *word, struct gguf_writer *out, char *why)
{
    struct hub_name name;
    struct transfer *transfer = NULL;
    char *texts[FILES] = {0};
    struct slice slices[FILES] = {{0}};
    if (!hub_name_read(word, &name)) return error_text_say(why, CORE_ERR_USAGE, "expected hf:OWNER/NAME");
    if (hub_is_offline())
        return error_text_say(why, CORE_ERR_UNREACHABLE, "HF_HUB_OFFLINE forbids asking the hub, so name a file");
    enum core_err err = transfer_open(&transfer, &call->out, why);
    for (int i = 0; i < FILES && !err; i++) {
        char path[TRANSFER_URL_SIZE / 2];
        (void)snprintf(path, sizeof path, "%s/resolve/main/%s", name.repo, files[i]);
        err = transfer_text(transfer, path, TEXT_MAX, &texts[i], why);
        if (!err) slices[i] = (struct slice){(const uint8_t *)texts[i], strlen(texts[i])};
        if (i && err == CORE_ERR_NOT_FOUND) err = CORE_ERR_OK;
    }
    if (!err) err = convert(slices, out, why);
    for (int i = 0; i < FILES; i++) free(texts[i]);
    transfer_close(transfer);
    return err;
}

static enum core_err map_file(const char *path, struct slice *bytes)
{
    const int file = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (file < 0) return core_error_from_errno(errno);
    const enum core_err err = record_file_read(file, UINT64_MAX, bytes);
    close(file);
    return err;
}

// A path in the folder of `beside`, unless `name` is absolute.
static void join_beside(const char *beside, const char *name, char out[PATH_MAX])
{
    const char *slash = name[0] == '/' ? NULL : strrchr(beside, '/');
    (void)snprintf(out, PATH_MAX, "%.*s%s", slash ? (int)(slash + 1 - beside) : 0, beside, name);
}

static enum core_err read_from_file(char path[PATH_MAX], struct gguf_writer *out, char *why)
{
    struct slice texts[FILES] = {{0}};
    struct stat st;
    char settings[PATH_MAX];
    if (stat(path, &st) == 0 && S_ISDIR(st.st_mode))
        (void)snprintf(path + strlen(path), PATH_MAX - strlen(path), "/tokenizer.json");
    enum core_err err = map_file(path, &texts[0]);
    if (err) return error_text_say(why, err, "%.150s can't be read: %s", path, core_error_text(err));
    if (texts[0].size > 4 && memcmp(texts[0].data, "GGUF", 4) == 0) {
        struct gguf *keys = NULL;
        err = gguf_open(&keys, texts[0], why);
        if (!err) blank_put_tokenizer(keys, out);
        gguf_close(keys);
    } else {
        for (int i = 1; i < FILES && !err; i++) {
            join_beside(path, files[i], settings);
            err = map_file(settings, &texts[i]);
            if (err == CORE_ERR_NOT_FOUND) err = CORE_ERR_OK;
        }
        if (!err) err = convert(texts, out, why);
    }
    for (int i = 0; i < FILES; i++) record_file_free(texts[i]);
    return err;
}

int tokenizer_file_read(struct call *call, const char *name, const char *model_file, struct writer *out)
{
    struct gguf_writer keys = {0};
    char why[WHY_SIZE] = "";
    char path[PATH_MAX];
    join_beside(model_file, name, path);
    enum core_err err = hub_name_is(name) ? read_from_hub(call, name, &keys, why) : read_from_file(path, &keys, why);
    if (!err) err = gguf_write_head(&keys, stream_writer_keep, out);
    gguf_writer_free(&keys);
    if (!err) return 0;
    output_error(&call->out, core_error_name(err), "cannot use the tokenizer %s: %s", name,
                 why[0] ? why : core_error_text(err));
    return core_error_exit(err);
}
