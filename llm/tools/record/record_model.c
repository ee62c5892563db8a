#include "llm/tools/record/record_model.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "llm/record/origin.h"
#include "tools/cli/client.h"
#include "tools/store/piped.h"

enum { LINE_SIZE = 1024 };

struct comparing {
    struct call *call;
    const char *path;
    struct slice file;
    struct record_origin origin;
    size_t at;  // bytes that were the same
    bool differs;
};

bool record_is_model(const char *path)
{
    char head[4];
    const int file = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    const bool is = file >= 0 && read(file, head, sizeof head) == sizeof head && memcmp(head, "GGUF", 4) == 0;
    if (file >= 0) close(file);
    return is;
}

// ---- the file ----

static int fail_comparison(const struct comparing *c, enum core_err err, const char *what, const char *why)
{
    output_error(&c->call->out, core_error_name(err), "%s: %s%s", c->path, what, why);
    return core_error_exit(err);
}

static int map_file(struct comparing *c)
{
    struct stat st;
    const int file = open(c->path, O_RDONLY | O_CLOEXEC);
    void *at = MAP_FAILED;
    if (file >= 0 && fstat(file, &st) == 0) at = mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_PRIVATE, file, 0);
    const int number = errno;
    if (file >= 0) close(file);
    if (at == MAP_FAILED)
        return fail_comparison(c, core_error_from_errno(number), "it cannot be read: ", strerror(number));
    c->file = (struct slice){at, (size_t)st.st_size};
    return 0;
}

// Which run it says that it is from.
static int read_origin(struct comparing *c)
{
    char why[RECORD_WHY_SIZE];
    const enum core_err err = record_origin_read(c->file, &c->origin, why);
    const bool broken = err && err != CORE_ERR_NOT_FOUND && err != CORE_ERR_NO_MEMORY;
    return err ? fail_comparison(c, broken ? CORE_ERR_VERIFY_FAILED : err, "", why) : 0;
}

// ---- comparing ----

static int begin_file(void *context, const char *name, int *file)
{
    (void)context, (void)name;
    *file = -1;
    return 0;
}

static int compare(void *context, const uint8_t *bytes, size_t size)
{
    struct comparing *c = context;
    const size_t left = c->file.size - c->at, both = size < left ? size : left;
    size_t same = 0;
    if (memcmp(c->file.data + c->at, bytes, both) == 0)
        same = both;
    else
        while (c->file.data[c->at + same] == bytes[same]) same++;
    c->at += same;
    c->differs = same < size;
    return c->differs ? core_error_exit(CORE_ERR_VERIFY_FAILED) : 0;
}

// The peer writes the file again into a pipe.
static int write_again(struct comparing *c)
{
    struct client client;
    int ends[2], final = 0, status = client_open(&client, c->call);
    bool whole = false;
    if (status) return status;
    if (pipe2(ends, O_CLOEXEC)) {
        client_close(&client);
        return fail_comparison(c, core_error_from_errno(errno), "no pipe: ", strerror(errno));
    }
    json_t *answer = NULL, *fields = json_pack("{s:s, s:s, s:I}", "model", c->origin.run, "as", "gguf", "round",
                                               (json_int_t)c->origin.round);
    if (c->origin.weights[0]) json_object_set_new(fields, "weights", json_string(c->origin.weights));
    status = client_send_file(&client, "model_export", fields, ends[1]);
    close(ends[1]);
    const struct piped to = {.begin = begin_file, .take = compare, .context = c};
    if (!status) status = piped_take(&c->call->out, ends[0], &to, &whole);
    close(ends[0]);
    for (bool last = false; !status && !last;) {
        json_decref(answer);
        status = client_next(&client, -1, &answer, &last, &final);
    }
    json_decref(answer);
    client_close(&client);
    if (status || final) return c->differs ? 0 : status ? status : final;
    c->differs = c->at < c->file.size;
    return whole ? 0 : core_error_exit(CORE_ERR_INTERRUPTED);
}

static int tell(const struct comparing *c, const json_t *story)
{
    const int status = c->differs ? core_error_exit(CORE_ERR_VERIFY_FAILED) : 0;
    char place[ORIGIN_PLACE_SIZE] = "", text[LINE_SIZE];
    if (c->differs) {
        record_origin_place(c->file, c->at, place);
        output_safe(place);
    }
    if (c->call->out.json) {
        output_json(json_pack("{s:s, s:I, s:b, s:s?}", "run", c->origin.run, "round", (json_int_t)c->origin.round,
                              "equal", !c->differs, "differs", c->differs ? place : NULL));
        return status;
    }
    if (c->differs) {
        output_error(&c->call->out, "VERIFY_FAILED", "%s isn't what run %.8s had after round %llu: %s differs first",
                     c->path, c->origin.run, (unsigned long long)c->origin.round, place);
        return status;
    }
    snprintf(text, sizeof text,
             "%s is what run %.8s had after round %llu, byte for byte. All %.0f decisions of the run are signed; "
             "'mycel record show %.8s' tells who trained it on what.",
             c->path, c->origin.run, (unsigned long long)c->origin.round, field_number(story, "height", 0),
             c->origin.run);
    output_wrapped(stdout, 0, "", text);
    return 0;
}

int record_verify_model(struct call *call)
{
    struct comparing c = {.call = call, .path = call->args.words[0]};
    json_t *story = NULL;
    client_catch_interrupts();
    int status = map_file(&c);
    if (!status) status = read_origin(&c);
    // The peer reads the run's decisions from the first one on, with all signatures, before it tells of them.
    if (!status) status = client_ask(call, "record_show", json_pack("{s:s}", "run", c.origin.run), -1, &story);
    if (!status) status = write_again(&c);
    if (!status) status = tell(&c, story);
    json_decref(story);
    if (c.file.size) munmap((void *)(uintptr_t)c.file.data, c.file.size);
    return status;
}
