#include "llm/node/serve/search/search_models.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/home/self.h"
#include "llm/node/models/models.h"
#include "llm/node/models/usual_models.h"
#include "node/runtime.h"
#include "llm/node/serve/serving.h"
#include "node/subcommand.h"

enum { DAY_MIN = 1440, LAST_MIN = 16 };  // the pause between two tries doubles, from a minute to this

static const struct usual_model *missing(struct serving *all)
{
    struct search_models *m = &all->search_models;
    bool any = false;
    for (uint32_t i = 0; i < all->count; i++) any |= all->items[i]->with != NULL;
    if (!any) m->missing = 0;
    for (uint32_t i = 0; i < USUAL_MODELS && m->wanted; i++)
        if (m->missing >> i & 1 && !models_find(all->models, usual_models[i].name)) return &usual_models[i];
    return NULL;
}

static void end(struct search_models *m)
{
    m->pid = 0;
    if (m->lock >= 0) close(m->lock);
}

static void begin(struct serving *all, const struct usual_model *model)
{
    struct search_models *m = &all->search_models;
    const char *const words[] = {
        "mycel", "model", "add", model->source, "--name", model->name, "--home", all->rt->home.path, "--quiet", NULL};
    const int nothing = open("/dev/null", O_RDWR | O_CLOEXEC);
    m->lock = open(all->rt->home.path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    // The command line locks the folder while it downloads the same files.
    const bool free_now = nothing >= 0 && m->lock >= 0 && flock(m->lock, LOCK_EX | LOCK_NB) == 0;
    if (!free_now || subcommand_start(&m->pid, "/proc/self/exe", words, (const int[]){nothing, nothing, nothing}))
        end(m);
    else
        event_emit(&all->rt->events, "serve.fetches", EV_TEXT("model", model->source));
    if (nothing >= 0) close(nothing);
}

void search_models_second(struct serving *all)
{
    struct search_models *m = &all->search_models;
    const uint64_t now_ms = all->rt->now_ms;
    int status = 0;
    if (m->pid && waitpid(m->pid, &status, WNOHANG) == 0) return;
    if (m->pid) {
        end(m);
        if (!status) m->next_ms = 0;  // there is a network: the next one at once
    }
    const struct usual_model *model = missing(all);
    if (!model) m->pause_ms = 0;
    if (!model || now_ms < m->next_ms) return;
    const uint64_t minute_ms = all->self->day_ms / DAY_MIN + 1;
    const bool first = !m->pause_ms;  // the command line is trying
    m->pause_ms = first ? minute_ms : m->pause_ms < LAST_MIN * minute_ms ? 2 * m->pause_ms : m->pause_ms;
    m->next_ms = now_ms + m->pause_ms;
    if (!first) begin(all, model);
}

void search_models_stop(const struct search_models *m)
{
    if (m->pid) kill(m->pid, SIGTERM);
}
