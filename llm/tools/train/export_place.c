#include "llm/tools/train/export_place.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/hash.h"
#include "llm/record/origin.h"
#include "tools/cli/client.h"
#include "tools/cli/output_path.h"

enum { PATH_SIZE = 4096, RUN_SIZE = 2 * CORE_HASH_SIZE + 1, HEAD_MOST = 100 << 20 };

// ---- whose export lies there ----

// The run that a GGUF file names, or "". False: it is none.
static bool gguf_run(const char *path, char run[RUN_SIZE])
{
    struct stat st;
    char why[RECORD_WHY_SIZE];
    struct record_origin origin;
    const int file = open(path, O_RDONLY | O_CLOEXEC);
    void *at = MAP_FAILED;
    if (file >= 0 && fstat(file, &st) == 0) at = mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_PRIVATE, file, 0);
    if (file >= 0) close(file);
    run[0] = '\0';
    if (at == MAP_FAILED) return false;
    const enum core_err err = record_origin_read((struct slice){at, (size_t)st.st_size}, &origin, why);
    munmap(at, (size_t)st.st_size);
    if (!err) snprintf(run, RUN_SIZE, "%s", origin.run);
    return !err || err == CORE_ERR_NOT_FOUND;
}

// The same of a safetensors file: u64 size, then a JSON object whose `__metadata__` says it.
static bool safetensors_run(const char *path, char run[RUN_SIZE])
{
    uint8_t raw[8];
    FILE *file = fopen(path, "re");
    struct reader r = reader_over(raw, file ? fread(raw, 1, sizeof raw, file) : 0);
    const uint64_t size = read_u64(&r);
    char *text = !r.failed && size <= HEAD_MOST ? malloc(size) : NULL;
    json_t *head = text && fread(text, 1, size, file) == size ? json_loadb(text, size, 0, NULL) : NULL;
    snprintf(run, RUN_SIZE, "%s", field_text(json_object_get(head, "__metadata__"), "mycel.run", ""));
    const bool is = head;
    json_decref(head);
    free(text);
    if (file) fclose(file);
    return is;
}

// The run whose parameters are exported; "" for an unchanged model.
static void wanted_run(struct call *call, const struct export_place *p, char run[RUN_SIZE])
{
    if (p->run) {
        snprintf(run, RUN_SIZE, "%s", p->run);
        return;
    }
    const char *name = call->args.words[0];
    json_t *model = client_ask_quietly(call->home, "model_show", json_pack("{s:s}", "name", name), CLIENT_PATIENCE_MS);
    json_t *taught =
        model ? NULL : client_ask_quietly(call->home, "runs_show", json_pack("{s:s}", "run", name), CLIENT_PATIENCE_MS);
    snprintf(run, RUN_SIZE, "%s", field_text(taught, "id", ""));
    json_decref(model);
    json_decref(taught);
}

// ---- folders ----

// "model.safetensors", "model-00001-of-00002.safetensors", "pytorch_model.bin.index.json" ..
static bool is_weights(const char *name)
{
    static const char *const begins[] = {"model", "adapter_model", "pytorch_model"}, *const ends[] = {
                                                                                         ".safetensors",
                                                                                         ".safetensors.index.json",
                                                                                         ".bin", ".bin.index.json"};
    for (size_t i = 0; i < sizeof begins / sizeof *begins; i++) {
        const size_t size = strlen(begins[i]);
        if (strncmp(name, begins[i], size) != 0) continue;
        const char *rest = name + size;
        if (*rest == '-') rest += strspn(rest, "-of0123456789");
        for (size_t k = 0; k < sizeof ends / sizeof *ends; k++)
            if (strcmp(rest, ends[k]) == 0) return true;
    }
    return false;
}

// Files that transformers and PEFT look for in a model's folder.
static bool is_of_model(const char *name)
{
    static const char *const names[] = {"adapter_config.json", "config.json",           "generation_config.json",
                                        "tokenizer.json",      "tokenizer_config.json", "vocab.json",
                                        "merges.txt",          "tokenizer.model",       "special_tokens_map.json",
                                        "chat_template.json",  "added_tokens.json",     "chat_template.jinja"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strcmp(name, names[i]) == 0) return true;
    return is_weights(name);
}

// Files of each format, the weights last.
static const char *const safetensors_files[] = {"config.json", "tokenizer.json", "tokenizer_config.json",
                                                "model.safetensors"},
                         *const peft_files[] = {"adapter_config.json", "adapter_model.safetensors"};
enum { SAFETENSORS_FILES = 4, PEFT_FILES = 2 };

static bool is_one_of(const char *name, const char *const *files, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(name, files[i]) == 0) return true;
    return false;
}

// A file in the folder that belongs to a model, and to none of these; "" for none. False: there is no such file at all.
static bool find_other(const char *folder, const char *const *files, size_t count, char other[PATH_SIZE])
{
    DIR *dir = opendir(folder);
    bool any = false;
    other[0] = '\0';
    for (struct dirent *e = dir ? readdir(dir) : NULL; e; e = readdir(dir)) {
        if (!is_of_model(e->d_name)) continue;
        any = true;
        if (!is_one_of(e->d_name, files, count)) snprintf(other, PATH_SIZE, "%s", e->d_name);
    }
    if (dir) closedir(dir);
    return any;
}

static int look_folder(struct call *call, struct export_place *p, bool adapter)
{
    char other[PATH_SIZE], weights[PATH_SIZE], there[RUN_SIZE], wanted[RUN_SIZE],
        but[PATH_SIZE + 64] = ", with another model in it";
    const char *const *files = adapter ? peft_files : safetensors_files;
    const size_t count = adapter ? PEFT_FILES : SAFETENSORS_FILES;
    struct stat st;
    if (stat(p->path, &st) == 0 && !S_ISDIR(st.st_mode))
        return output_path_refuse(call, p->path, " and isn't a folder");
    if (output_path_is_free(call, p->path) || !find_other(p->path, files, count, other)) return 0;
    if (other[0]) {
        snprintf(but, sizeof but, ", with a file of another model in it, %s", other);
        output_safe(but);
        return output_path_refuse(call, p->path, but);
    }
    if (snprintf(weights, sizeof weights, "%s/%s", p->path, files[count - 1]) >= (int)sizeof weights) return 0;
    const bool is = safetensors_run(weights, there);
    wanted_run(call, p, wanted);
    if (is && strcmp(there, wanted) != 0) return output_path_refuse(call, p->path, but);
    p->compare = !is || !wanted[0];
    return 0;
}

void export_place_clear(const struct call *call, const struct export_place *p, const char (*names)[64], uint32_t count)
{
    DIR *dir = p->folder ? opendir(p->path) : NULL;
    for (struct dirent *e = dir ? readdir(dir) : NULL; e; e = readdir(dir)) {
        bool written = false;
        for (uint32_t i = 0; i < count; i++) written |= strcmp(names[i], e->d_name) == 0;
        if (!written && is_of_model(e->d_name) && unlinkat(dirfd(dir), e->d_name, 0) == 0)
            output_note(&call->out, "Removed %s, which was of another model", e->d_name);
    }
    if (dir) closedir(dir);
}

// ---- files ----

static int look_file(struct call *call, struct export_place *p)
{
    char there[RUN_SIZE], wanted[RUN_SIZE];
    struct stat st;
    p->device = output_path_is_device(p->path);
    if (stat(p->path, &st) == 0 && S_ISDIR(st.st_mode)) {
        output_error(&call->out, "USAGE", "'%s' is a folder; give -o FILE", p->path);
        return core_error_exit(CORE_ERR_USAGE);
    }
    if (output_path_is_free(call, p->path)) return 0;
    if (!gguf_run(p->path, there)) return output_path_refuse(call, p->path, " and isn't a model");
    wanted_run(call, p, wanted);
    p->compare = !wanted[0];
    return !wanted[0] || strcmp(there, wanted) == 0 ? 0 : output_path_refuse(call, p->path, " and is another model");
}

int export_place_look(struct call *call, const char *as, const char *path, const char *run, struct export_place *out)
{
    *out = (struct export_place){.path = path, .run = run, .folder = strcmp(as, "gguf") != 0};
    return out->folder ? look_folder(call, out, strcmp(as, "peft") == 0) : look_file(call, out);
}
