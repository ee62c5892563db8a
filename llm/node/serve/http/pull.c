#include "llm/node/serve/http/pull.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/hash.h"
#include "core/text.h"
#include "node/subcommand.h"

struct pull {
    pthread_mutex_t mutex;  // protects all following fields
    uint32_t users;         // the client's request, and the reading thread
    pid_t pid;              // 0: it has ended
    int said;               // output of the process; belongs to the thread
    char word[PULL_NAME_SIZE], digest[64];
    struct text lines;
    struct pull_end end;
    bool over, dropped;
    void (*told)(void *context);
    void *context;
};

bool pull_word(const char *name, char out[PULL_NAME_SIZE])
{
    static const char *const hubs[] = {"hf.co/", "huggingface.co/"};
    static const char latest[] = ":latest";
    const char *repo = NULL;
    for (size_t i = 0; i < 2 && !repo; i++)
        if (strncmp(name, hubs[i], strlen(hubs[i])) == 0) repo = name + strlen(hubs[i]);
    if (!repo || strlen(repo) + 4 > PULL_NAME_SIZE) return false;
    const int size = snprintf(out, PULL_NAME_SIZE, "hf:%s", repo), end = (int)sizeof latest - 1;
    if (size > end && strcmp(out + size - end, latest) == 0) out[size - end] = 0;
    return true;
}

static void release(struct pull *p)
{
    pthread_mutex_lock(&p->mutex);
    const bool last = --p->users == 0;
    pthread_mutex_unlock(&p->mutex);
    if (!last) return;
    pthread_mutex_destroy(&p->mutex);
    free(p->lines.data);
    free(p);
}

// ---- output of the program ----

// Takes over the reference. Clients need a digest to distinguish downloads.
static void say(struct pull *p, json_t *line)
{
    pthread_mutex_lock(&p->mutex);
    if (!text_add_json(&p->lines, "", line, "\n")) p->lines.size = 0;
    if (!p->dropped) p->told(p->context);
    pthread_mutex_unlock(&p->mutex);
}

static void hear(struct pull *p, char *line)
{
    uint64_t done, all;
    if (subcommand_progress(line, &done, &all)) {
        char status[PULL_NAME_SIZE + 16];
        snprintf(status, sizeof status, "pulling %s", p->word + 3);
        if (all)
            say(p, json_pack("{s:s, s:s, s:I, s:I}", "status", status, "digest", p->digest, "total", (json_int_t)all,
                             "completed", (json_int_t)done));
        return;
    }
    json_t *answer = line[0] == '{' ? json_loads(line, 0, NULL) : NULL;
    const char *name = json_string_value(json_object_get(answer, "name")),
               *why = json_string_value(json_object_get(answer, "message"));
    pthread_mutex_lock(&p->mutex);
    if (name) snprintf(p->end.name, sizeof p->end.name, "%s", name);
    if (why) snprintf(p->end.why, sizeof p->end.why, "%s", why);
    pthread_mutex_unlock(&p->mutex);
    json_decref(answer);
}

static void *follow_pull(void *context)
{
    struct pull *p = context;
    FILE *file = fdopen(p->said, "re");
    char *line = NULL;
    size_t room = 0;
    int status = 0;
    for (ssize_t size; file && (size = getline(&line, &room, file)) > 0;) {
        if (line[size - 1] == '\n') line[size - 1] = 0;
        hear(p, line);
    }
    free(line);
    if (file)
        fclose(file);
    else
        close(p->said);
    siginfo_t info;
    while (waitid(P_PID, (id_t)p->pid, &info, WEXITED | WNOWAIT) && errno == EINTR) continue;
    pthread_mutex_lock(&p->mutex);
    while (waitpid(p->pid, &status, 0) < 0 && errno == EINTR) continue;
    p->pid = 0;
    if (status) p->end.name[0] = 0;
    if (!p->end.name[0] && !p->end.why[0]) snprintf(p->end.why, sizeof p->end.why, "the download was interrupted");
    text_mend(p->end.why);
    p->over = true;
    if (!p->dropped) p->told(p->context);
    pthread_mutex_unlock(&p->mutex);
    release(p);
    return NULL;
}

// ---- beginning ----

static enum core_err start(struct pull *p, const char *home, int out)
{
    const char *const words[] = {"mycel", "--home", home, "--json", "serve", p->word, NULL};
    const int nothing = open("/dev/null", O_RDONLY | O_CLOEXEC), ends[] = {nothing, out, out};
    if (nothing < 0) return core_error_from_errno(errno);
    const enum core_err err = subcommand_start(&p->pid, "/proc/self/exe", words, ends);
    close(nothing);
    return err;
}

enum core_err pull_begin(struct pull **out, const char *home, const char *word, void (*told)(void *context),
                         void *context)
{
    struct pull *p = calloc(1, sizeof *p);
    int ends[2];
    pthread_t thread;
    if (!p) return CORE_ERR_NO_MEMORY;
    if (pipe2(ends, O_CLOEXEC)) {
        free(p);
        return core_error_from_errno(errno);
    }
    snprintf(p->word, sizeof p->word, "%s", word);
    const struct core_hash hash = hash_bytes(word, strlen(word));
    memcpy(p->digest, "hfname:", 7);
    hex_encode(p->digest + 7, hash.bytes, 16);
    pthread_mutex_init(&p->mutex, NULL);
    p->users = 2;
    p->said = ends[0];
    p->told = told;
    p->context = context;
    const enum core_err err = start(p, home, ends[1]);
    close(ends[1]);
    if (!err && text_add_json(&p->lines, "", json_pack("{s:s}", "status", "pulling manifest"), "\n") &&
        pthread_create(&thread, NULL, follow_pull, p) == 0) {
        pthread_detach(thread);
        *out = p;
        return CORE_ERR_OK;
    }
    close(ends[0]);
    if (!err) kill(p->pid, SIGKILL);
    if (!err) waitpid(p->pid, NULL, 0);
    p->users = 1;
    release(p);
    return err ? err : CORE_ERR_NO_MEMORY;
}

// ---- for the client ----

bool pull_take(struct pull *p, struct text *out, struct pull_end *end)
{
    pthread_mutex_lock(&p->mutex);
    const bool over = p->over;
    if (p->lines.size) (void)text_add(out, p->lines.data, p->lines.size);
    p->lines.size = 0;
    if (over) *end = p->end;
    pthread_mutex_unlock(&p->mutex);
    return over;
}

void pull_drop(struct pull *p)
{
    if (!p) return;
    pthread_mutex_lock(&p->mutex);
    p->dropped = true;
    if (p->pid) kill(p->pid, SIGTERM);
    pthread_mutex_unlock(&p->mutex);
    release(p);
}
