#include "node/doctor/doctor.h"

#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "core/sign.h"
#include "node/clock.h"
#include "node/compute/hw.h"
#include "client/control.h"
#include "node/doctor/doctor_home.h"
#include "node/home/lock.h"
#include "node/home/settings.h"
#include "node/home/setup.h"

enum { QUESTION_MS = 1000, MESH_MS = 2000, DRIVERS_MS = 4000, DRIVERS_MOST_MS = 120000, WORK_MS = 100, LOOK_MS = 250 };

// ---- the daemon ----

// Asks the daemon one question; NULL: no answer. `*found`: a process accepted the connection.
static json_t *ask(const char *home, const char *verb, int patience_ms, bool *found)
{
    char text[64];
    struct control_client control = {.fd = -1};
    const char *line = NULL;
    json_t *answer = NULL;
    snprintf(text, sizeof text, "{\"verb\":\"%s\"}", verb);
    enum core_err err = control_connect(&control, home);
    *found = err == CORE_ERR_OK || err == CORE_ERR_TIMED_OUT;
    if (!err && !control_request(&control, text) && !control_next_line(&control, patience_ms, &line))
        answer = json_loads(line, 0, NULL);
    if (!err) control_close(&control);
    if (json_is_object(answer) && !json_object_get(answer, "error")) return answer;
    json_decref(answer);
    return NULL;
}

// ---- GPUs without a daemon ----

// A driver may hang, or end the process that opens it: so this runs in another process.
static void look_at_devices(const char *home, int out)
{
    struct node_failure why;
    json_t *hw;
    enum core_err err = node_hw(home, NULL, &hw, &why);
    char *text = err ? NULL : json_dumps(hw, JSON_COMPACT);
    for (size_t at = 0; text && text[at];) {
        ssize_t n = write(out, text + at, strlen(text + at));
        if (n <= 0) break;
        at += (size_t)n;
    }
    _exit(0);
}

bool doctor_waits(struct doctor_wait *w, uint64_t now_ms, uint64_t cpu_ms)
{
    if (cpu_ms >= w->cpu_ms + WORK_MS) {
        w->cpu_ms = cpu_ms;
        w->worked_ms = now_ms;
    }
    return now_ms < w->worked_ms + DRIVERS_MS && now_ms < w->begun_ms + DRIVERS_MOST_MS;
}

static uint64_t cpu_ms_of(pid_t pid)
{
    clockid_t clock;
    struct timespec t;
    if (clock_getcpuclockid(pid, &clock) || clock_gettime(clock, &t)) return 0;
    return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

// Reads all output of `child`; `*late_s`: after how many seconds it was given up, 0: it ended by itself.
static char *read_all(int fd, pid_t child, uint32_t *late_s)
{
    size_t used = 0, capacity = 64 << 10;
    char *text = malloc(capacity);
    const uint64_t begun_ms = node_clock_ms();
    struct doctor_wait wait = {.begun_ms = begun_ms, .worked_ms = begun_ms};
    for (ssize_t n = 1; text && n > 0;) {
        uint64_t now_ms = node_clock_ms();
        struct pollfd p = {.fd = fd, .events = POLLIN};
        if (!doctor_waits(&wait, now_ms, cpu_ms_of(child))) {
            *late_s = (uint32_t)((now_ms - begun_ms) / 1000);
            break;
        }
        if (poll(&p, 1, LOOK_MS) <= 0) continue;
        n = read(fd, text + used, capacity - 1 - used);
        if (n > 0) used += (size_t)n;
        if (used == capacity - 1) break;
    }
    if (text) text[used] = 0;
    return text;
}

// The output of `mycel hw`; NULL: not available. `*late_s`: how long a driver didn't answer.
static json_t *devices_apart(const char *home, uint32_t *late_s)
{
    int ends[2];
    if (pipe(ends)) return NULL;
    pid_t child = fork();
    if (child == 0) {
        close(ends[0]);
        look_at_devices(home, ends[1]);
    }
    close(ends[1]);
    char *text = child > 0 ? read_all(ends[0], child, late_s) : NULL;
    close(ends[0]);
    if (child > 0) {
        kill(child, SIGKILL);
        waitpid(child, NULL, 0);
    }
    json_t *hw = text ? json_loads(text, 0, NULL) : NULL;
    free(text);
    return hw;
}

static void devices(struct checks *c, const char *home, json_t *hw)
{
    uint32_t late_s = 0;
    json_t *own = hw ? json_incref(hw) : devices_apart(home, &late_s);
    const char *looked = json_string_value(json_object_get(json_object_get(own, "peer"), "gpus"));
    bool all = !looked || strcmp(looked, "looked") == 0;
    const json_t *pci = all ? json_object_get(json_object_get(own, "machine"), "pci") : NULL;
    if (!hw) checks_gpus(c, NULL, json_object_get(own, "devices"));  // or the daemon tells
    checks_devices(c, json_object_get(own, "devices"), pci, late_s);
    checks_wsl(c, json_object_get(json_object_get(own, "machine"), "wsl"));
    json_decref(own);
}

// ---- the report ----

static void put_lines(json_t *list, const struct checks *c, const json_t *told, enum check check)
{
    size_t i;
    json_t *line;
    for (uint32_t k = 0; k < c->count; k++)
        if (c->lines[k].check == check) json_array_append_new(list, checks_line_json(&c->lines[k]));
    json_array_foreach((json_t *)told, i, line)
    {
        const char *name = json_string_value(json_object_get(line, "check"));
        if (name && strcmp(name, check_name(check)) == 0) json_array_append(list, line);
    }
}

static bool any_fails(const json_t *list)
{
    size_t i;
    json_t *line;
    json_array_foreach((json_t *)list, i, line)
    {
        const char *state = json_string_value(json_object_get(line, "state"));
        if (state && strcmp(state, "fail") == 0) return true;
    }
    return false;
}

// A daemon in a container has its own loopback.
static bool same_network(int pid)
{
    char path[64], own[64] = "", its[64] = "";
    snprintf(path, sizeof path, "/proc/%d/ns/net", pid);
    bool known = readlink("/proc/self/ns/net", own, sizeof own - 1) > 0 && readlink(path, its, sizeof its - 1) > 0;
    return !known || strcmp(own, its) == 0;
}

static bool is_guest(const char *home)
{
    struct charter charter;
    struct certificate own;
    struct node_created created;
    return setup_read_member(home, &charter, &own, &created) && own.roles & ROLE_GUEST;
}

static void port(struct checks *c, const char *home, const char *conf, const json_t *told, int pid)
{
    struct home h = {.lock = -1};
    struct settings settings;
    snprintf(h.path, sizeof h.path, "%s", home);
    const char *listen = json_string_value(json_object_get(told, "listen"));
    if (is_guest(home))
        checks_skip(c, CHECK_PORT, "a guest only dials");
    else if (pid && !same_network(pid))
        checks_skip(c, CHECK_PORT, "the daemon is in another network namespace; look there");
    else if (listen)
        doctor_port(c, listen, (uint16_t)json_integer_value(json_object_get(told, "port")), true);
    else if (pid == 0 && settings_read(&h, &settings) == CORE_ERR_OK)
        doctor_port(c, conf ? conf : settings.listen, 0, false);
}

void doctor_markdown(FILE *file)
{
    checks_markdown(file);
}

json_t *doctor_examine(const char *home, const struct doctor_conf *conf)
{
    struct checks *c = calloc(1, sizeof *c);
    char socket[CONTROL_PATH_SIZE] = "";
    const struct home_lock_holder holder = home_lock_look(home);
    struct checks_daemon_facts daemon = {.home = home,
                                         .socket = socket,
                                         .pid = holder.elsewhere ? 0 : holder.pid,
                                         .elsewhere = holder.elsewhere ? holder.host : NULL};
    json_t *hw = NULL, *told = NULL, *list = json_array();
    if (!c || sign_start()) {
        free(c);
        json_decref(list);
        return NULL;
    }
    bool there = doctor_home(c, home), found;
    if (daemon.pid) hw = ask(home, "hw", QUESTION_MS, &daemon.found);
    if (hw) told = ask(home, "doctor", MESH_MS, &found);
    checks_clocks_told(c, json_object_get(told, "checks"));
    daemon.answers = hw != NULL;
    daemon.process_state = home_process_state(daemon.pid);
    daemon.starved = !daemon.answers && home_process_is_starved(daemon.pid);
    if (control_path(socket, home)) socket[0] = 0;
    if (there) checks_daemon(c, &daemon);
    if (there) port(c, home, conf->listen, told, daemon.pid);
    if (conf->wrong) checks_add(c, TROUBLE_CONF_WRONG, NULL, "why", conf->wrong, NULL);
    doctor_disk(c, home);
    const json_t *usable = json_object_get(json_object_get(hw, "machine"), "cpus_usable");
    doctor_limits(c, daemon.pid, (uint32_t)json_integer_value(usable));
    devices(c, home, hw);
    if (conf->compiler_remedy) checks_add(c, TROUBLE_COMPILER_NONE, NULL, "how", conf->compiler_remedy, NULL);
    for (int check = 0; check < CHECK_COUNT; check++)
        put_lines(list, c, json_object_get(told, "checks"), (enum check)check);
    json_t *o = json_pack("{s:b, s:b, s:o}", "healthy", !any_fails(list), "daemon", daemon.answers, "checks", list);
    json_decref(hw);
    json_decref(told);
    free(c);
    return o;
}
