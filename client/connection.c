#include "client/connection.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "client/control.h"
#include "client/explain.h"
#include "client/json_field.h"

enum { INPUT_SIZE = 2 * FRAME_LIMIT, CONNECT_MS = 10000 };

// ---- time and mycel_cancel ----

static uint64_t clock_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

// The time after which a call gives up; UINT64_MAX: never.
static uint64_t deadline(int timeout_ms)
{
    return timeout_ms < 0 ? UINT64_MAX : clock_ms() + (uint64_t)timeout_ms;
}

static int left_ms(uint64_t until_ms)
{
    const uint64_t now = clock_ms();
    if (until_ms == UINT64_MAX) return -1;
    return until_ms <= now ? 0 : until_ms - now > 1 << 30 ? 1 << 30 : (int)(until_ms - now);
}

void mycel_cancel(struct mycel *m)
{
    const uint64_t one = 1;
    const int number = errno;
    if (!m) return;
    atomic_fetch_add(&m->cancels, 1);
    if (write(m->wake, &one, sizeof one) < 0) errno = number;  // full: it can be read anyway
    errno = number;
}

static void sleeper_add(struct mycel *m)
{
    m->sleepers++;
}

static void sleeper_remove(struct mycel *m)
{
    uint64_t count;
    if (--m->sleepers == 0 && read(m->wake, &count, sizeof count) < 0) return;  // nothing to clear
}

void connection_sleep(struct mycel *m)
{
    pthread_mutex_lock(&m->lock);
    sleeper_add(m);
    pthread_mutex_unlock(&m->lock);
}

void connection_awake(struct mycel *m)
{
    pthread_mutex_lock(&m->lock);
    sleeper_remove(m);
    pthread_mutex_unlock(&m->lock);
}

// ---- answers ----

void answer_free(struct answer *a)
{
    if (!a) return;
    if (a->file >= 0) close(a->file);
    free(a->bytes);
    free(a->data);
    free(a);
}

static void answers_add(struct answers *all, struct answer *a)
{
    a->next = NULL;
    if (all->last)
        all->last->next = a;
    else
        all->first = a;
    all->last = a;
}

static struct answer *answers_take(struct answers *all)
{
    struct answer *a = all->first;
    if (!a) return NULL;
    all->first = a->next;
    if (!all->first) all->last = NULL;
    return a;
}

static void answers_free(struct answers *all)
{
    for (struct answer *a; (a = answers_take(all));) answer_free(a);
}

// ---- the session's end ----

// The lock is held, and no other thread reads.
static void hang_up(struct mycel *m)
{
    if (m->writing) shutdown(m->fd, SHUT_RDWR);
    while (m->writing) pthread_cond_wait(&m->news, &m->lock);
    if (m->fd >= 0) close(m->fd);
    m->fd = -1;
    for (uint32_t i = 0; i < m->file_count; i++) close(m->files[i]);
    m->file_count = 0;
    m->input_used = 0;
    for (struct call *c = m->calls; c; c = c->next) c->lost = true;
}

// ---- reading ----

static int take_file(struct mycel *m)
{
    if (!m->file_count) return -1;
    const int file = m->files[0];
    memmove(m->files, m->files + 1, --m->file_count * sizeof *m->files);
    return file;
}

// The file that came with an answer: the rest of its data, or what the call is to keep.
static bool take_data(struct answer *a, int file)
{
    const struct frame_info *info = frame_info(a->frame.type);
    if (file < 0) return false;
    if (info->takes == FRAME_TAKES_FILE) {
        a->file = file;
        return true;
    }
    size_t size = 0;
    const enum core_err err = frame_data_load(file, info->limit, &a->data, &size);
    close(file);
    a->frame.data = (struct slice){a->data, size};
    return err == CORE_ERR_OK;
}

// The answer in a frame; NULL: it isn't one, and the connection can't go on.
static struct answer *read_answer(struct mycel *m, struct slice bytes)
{
    struct answer *a = calloc(1, sizeof *a);
    if (a) *a = (struct answer){.file = -1, .bytes = malloc(bytes.size)};
    if (!a || !a->bytes) {
        free(a);
        return NULL;
    }
    memcpy(a->bytes, bytes.data, bytes.size);
    const enum core_err err = frame_read((struct slice){a->bytes, bytes.size}, &a->frame);
    if (!err && (!a->frame.with_file || take_data(a, take_file(m)))) return a;
    answer_free(a);
    return NULL;
}

// Takes the whole frames out of the input. False: the connection can't go on.
static bool take_frames(struct mycel *m, struct answers *arrived)
{
    size_t used = 0;
    for (;;) {
        const struct slice rest = {m->input + used, m->input_used - used};
        size_t size;
        if (frame_size(rest, &size)) return false;
        if (!size || size > rest.size) break;
        struct answer *a = read_answer(m, (struct slice){rest.data, size});
        if (!a) return false;
        answers_add(arrived, a);
        used += size;
    }
    memmove(m->input, m->input + used, m->input_used - used);
    m->input_used -= used;
    return true;
}

// Gives an answer to its call. The lock is held.
static void deliver(struct mycel *m, struct answer *a)
{
    struct call *c = m->calls;
    while (c && c->number != a->frame.call) c = c->next;
    if (c) {
        c->ended = c->ended || a->frame.error != FRAME_MORE;
        answers_add(&c->answers, a);
    } else if (!a->frame.call && a->frame.type == FRAME_MESSAGE) {
        answers_add(&m->pushed, a);
        m->pushed_count++;
        if (m->credits) m->credits--;
    } else {
        answer_free(a);  // its call was given up, or the frame was told and not asked
    }
}

static ssize_t receive(struct mycel *m)
{
    union {
        struct cmsghdr head;
        char room[CMSG_SPACE(sizeof(int) * CONNECTION_FILES_MAX)];
    } passed = {0};
    struct iovec to = {m->input + m->input_used, INPUT_SIZE - m->input_used};
    struct msghdr message = {
        .msg_iov = &to, .msg_iovlen = 1, .msg_control = passed.room, .msg_controllen = sizeof passed.room};
    const ssize_t n = recvmsg(m->fd, &message, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
    if (n <= 0) return n;
    for (struct cmsghdr *c = CMSG_FIRSTHDR(&message); c; c = CMSG_NXTHDR(&message, c)) {
        if (c->cmsg_level != SOL_SOCKET || c->cmsg_type != SCM_RIGHTS) continue;
        for (size_t i = 0; i < (c->cmsg_len - CMSG_LEN(0)) / sizeof(int); i++) {
            int file;
            memcpy(&file, CMSG_DATA(c) + i * sizeof file, sizeof file);
            if (m->file_count < CONNECTION_FILES_MAX)
                m->files[m->file_count++] = file;
            else
                close(file);
        }
    }
    return n;
}

// Waits for news: reads for all calls, or until the thread that reads has some. The lock is held before and after.
static void wait_for_news(struct mycel *m, uint64_t until_ms)
{
    if (m->reading) {
        const struct timespec until = {.tv_sec = (time_t)(until_ms / 1000),
                                       .tv_nsec = (long)(until_ms % 1000) * 1000000};
        if (until_ms == UINT64_MAX)
            pthread_cond_wait(&m->news, &m->lock);
        else
            pthread_cond_timedwait(&m->news, &m->lock, &until);
        return;
    }
    m->reading = true;
    sleeper_add(m);
    pthread_mutex_unlock(&m->lock);
    struct pollfd p[] = {{.fd = m->fd, .events = POLLIN}, {.fd = m->wake, .events = POLLIN}};
    const int ready = poll(p, 2, left_ms(until_ms));
    const bool readable = ready > 0 && p[0].revents;
    const ssize_t n = readable ? receive(m) : 0;
    bool there = !readable || n > 0 || (n < 0 && (errno == EAGAIN || errno == EINTR));
    struct answers arrived = {0};
    if (n > 0) {
        m->input_used += (size_t)n;
        there = take_frames(m, &arrived);
    }
    pthread_mutex_lock(&m->lock);
    sleeper_remove(m);
    for (struct answer *a; (a = answers_take(&arrived));) deliver(m, a);
    if (!there) hang_up(m);
    m->reading = false;
    pthread_cond_broadcast(&m->news);
}

// ---- writing ----

static enum core_err send_bytes(struct mycel *m, unsigned cancels, size_t size, int file)
{
    union {
        struct cmsghdr head;
        char room[CMSG_SPACE(sizeof file)];
    } passed = {0};
    for (size_t at = 0; at < size;) {
        struct iovec from = {m->output + at, size - at};
        struct msghdr message = {.msg_iov = &from, .msg_iovlen = 1};
        if (at == 0 && file >= 0) {
            passed.head = (struct cmsghdr){CMSG_LEN(sizeof file), SOL_SOCKET, SCM_RIGHTS};
            memcpy(CMSG_DATA(&passed.head), &file, sizeof file);
            message.msg_control = passed.room;
            message.msg_controllen = sizeof passed.room;
        }
        const ssize_t n = sendmsg(m->fd, &message, MSG_NOSIGNAL | MSG_DONTWAIT);
        if (n > 0) at += (size_t)n;
        if (n > 0 || (n < 0 && errno == EINTR)) continue;
        if (n < 0 && errno != EAGAIN) return CORE_ERR_NO_DAEMON;
        struct pollfd p[] = {{.fd = m->fd, .events = POLLOUT}, {.fd = m->wake, .events = POLLIN}};
        if (poll(p, 2, -1) < 0 && errno != EINTR) return CORE_ERR_NO_DAEMON;
        if (atomic_load(&m->cancels) != cancels) return CORE_ERR_INTERRUPTED;
    }
    return CORE_ERR_OK;
}

static int no_peer(const struct mycel *m)
{
    return explain(MYCEL_NO_PEER,
                   "the peer of %s exited during the call; see %s/log, and start it with 'mycel up --detach'", m->home,
                   m->home);
}

// The lock is held before and after.
static int send_frame(struct mycel *m, const struct client_frame *f, int file)
{
    const unsigned cancels = atomic_load(&m->cancels);
    while (m->writing) pthread_cond_wait(&m->news, &m->lock);
    if (m->fd < 0) return no_peer(m);
    m->writing = true;
    sleeper_add(m);
    pthread_mutex_unlock(&m->lock);
    struct writer w = writer_over(m->output, FRAME_LIMIT);
    enum core_err err = frame_write(&w, f);
    const bool begun = !err;
    if (!err) err = send_bytes(m, cancels, w.size, file);
    pthread_mutex_lock(&m->lock);
    sleeper_remove(m);
    m->writing = false;
    // What was sent in part can't be taken back. The thread that reads sees the end and hangs up.
    if (err && begun) shutdown(m->fd, SHUT_RDWR);
    pthread_cond_broadcast(&m->news);
    if (err == CORE_ERR_TOO_LARGE) return explain(MYCEL_LIMIT, "a name or an option of the call is too long");
    if (err == CORE_ERR_INTERRUPTED) return explain(MYCEL_CANCELLED, "the call was cancelled");
    return err ? no_peer(m) : MYCEL_OK;
}

// ---- connecting ----

// Another user may neither connect nor, mostly, see the home.
static bool is_others(const char *home)
{
    struct stat s;
    return geteuid() && (stat(home, &s) ? errno == EACCES : s.st_uid != geteuid());
}

int connection_refused(const struct mycel *m, enum core_err err)
{
    if (is_others(m->home))
        return explain(
            MYCEL_REFUSED,
            "permission denied: %s belongs to another user; only that user's programs, and root's, may call its peer",
            m->home);
    if (err == CORE_ERR_NO_DAEMON)
        return explain(MYCEL_NO_PEER,
                       "no peer is running in %s; 'mycel up --detach' starts it, 'mycel init NAME' or 'mycel join "
                       "TOKEN' creates one",
                       m->home);
    if (err == CORE_ERR_TIMED_OUT)
        return explain(MYCEL_TIMED_OUT, "the peer of %s isn't responding; run 'mycel doctor'", m->home);
    return explain(error_of_core(err), "cannot reach the peer of %s: %s", m->home, core_error_text(err));
}

// Opens a session and turns it into frames.
static int open_session(struct mycel *m, int *fd)
{
    struct control_client c;
    const char *line = NULL;
    char request[64], text[256], remedy[256];
    long version = 0;
    snprintf(request, sizeof request, "{\"verb\":\"connect\",\"version\":%d}", FRAME_VERSION);
    enum core_err err = control_connect(&c, m->home);
    if (!err) c.wake = m->wake;
    if (!err) err = control_request(&c, request);
    if (!err) err = control_next_line(&c, CONNECT_MS, &line);
    int result = MYCEL_OK;
    if (err == CORE_ERR_INTERRUPTED)
        result = explain(MYCEL_CANCELLED, "the call was cancelled");
    else if (err)
        result = connection_refused(m, err);
    else if (json_field_text(line, "error", text, sizeof text) && error_of_name(text) == MYCEL_LIMIT &&
             json_field_text(line, "message", text, sizeof text) &&
             json_field_text(line, "remedy", remedy, sizeof remedy))
        result = explain(MYCEL_LIMIT, "%s; %s", text, remedy);
    else if (!json_field_number(line, "connected", &version))
        result = json_field_text(line, "message", text, sizeof text)
                     ? explain(MYCEL_REFUSED, "%s", text)
                     : explain(MYCEL_IO, "the peer of %s gave an invalid answer", m->home);
    *fd = c.fd;
    if (!result) c.fd = -1;  // the session goes on
    control_close(&c);
    return result;
}

static int allocate_buffers(struct mycel *m)
{
    if (!m->output) m->output = malloc(FRAME_LIMIT);
    if (!m->input) m->input = malloc(INPUT_SIZE);
    return m->output && m->input ? MYCEL_OK : explain(MYCEL_NO_MEMORY, "out of memory");
}

// The peer closed the session, or this end shut it down.
static bool has_ended(const struct mycel *m)
{
    struct pollfd p = {.fd = m->fd};
    return m->fd >= 0 && poll(&p, 1, 0) > 0;
}

// The lock is held before and after.
static int connect_session(struct mycel *m)
{
    for (;;) {
        if (has_ended(m))
            wait_for_news(m, UINT64_MAX);  // takes what the peer still sent, and hangs up
        else if (m->connecting || (m->fd < 0 && m->reading))
            pthread_cond_wait(&m->news, &m->lock);
        else
            break;
    }
    if (m->fd >= 0) return MYCEL_OK;
    int err = allocate_buffers(m), fd = -1;
    if (err) return err;
    m->connecting = true;
    sleeper_add(m);
    pthread_mutex_unlock(&m->lock);
    err = open_session(m, &fd);
    pthread_mutex_lock(&m->lock);
    sleeper_remove(m);
    m->connecting = false;
    if (!err) {
        m->fd = fd;
        m->sessions++;
    }
    pthread_cond_broadcast(&m->news);
    return err;
}

int connection_open(struct mycel *m, uint64_t *session)
{
    pthread_mutex_lock(&m->lock);
    const int err = connect_session(m);
    if (session) *session = m->sessions;
    pthread_mutex_unlock(&m->lock);
    return err;
}

// ---- calls ----

int call_begin(struct mycel *m, struct call *c, struct client_frame *f, int file)
{
    enum { IN_FRAME = FRAME_LIMIT - 8 * FRAME_TEXT_LIMIT };
    const struct slice data = f->data;
    const bool large = data.size > IN_FRAME;
    *c = (struct call){.cancels = atomic_load(&m->cancels)};
    const int made = large ? frame_data_file(data) : -1;  // without the lock: it may take a second
    if (large && made < 0)
        return explain(MYCEL_NO_MEMORY, "out of memory for %zu bytes of data: %s", data.size, strerror(errno));
    if (large) f->data = (struct slice){0};
    f->with_file = large || file >= 0;
    pthread_mutex_lock(&m->lock);
    int err = connect_session(m);
    if (!err) {
        f->call = c->number = ++m->calls_made;
        c->next = m->calls;
        m->calls = c;
        err = send_frame(m, f, large ? made : file);
    }
    pthread_mutex_unlock(&m->lock);
    if (large) close(made);
    f->data = data;
    if (err) call_end(m, c);
    return err;
}

// An answer that tells of an error.
static int fail(struct answer *a)
{
    const int err = (int)a->frame.error;
    explain((enum mycel_error)err, "%.*s", (int)a->frame.data.size, (const char *)a->frame.data.data);
    answer_free(a);
    return err;
}

int call_next(struct mycel *m, struct call *c, int timeout_ms, struct answer **out)
{
    const uint64_t until_ms = deadline(timeout_ms);
    struct answer *a;
    int err = MYCEL_OK;
    *out = NULL;
    pthread_mutex_lock(&m->lock);
    while (!(a = answers_take(&c->answers)) && !err) {
        if (c->lost)
            err = no_peer(m);
        else if (atomic_load(&m->cancels) != c->cancels)
            err = explain(MYCEL_CANCELLED, "the call was cancelled");
        else if (left_ms(until_ms) == 0)
            err = explain(MYCEL_TIMED_OUT, "timed out: no answer within %d ms", timeout_ms);
        else
            wait_for_news(m, until_ms);
    }
    pthread_mutex_unlock(&m->lock);
    if (!a) return err;
    if (a->frame.error && a->frame.error != FRAME_MORE) return fail(a);
    *out = a;
    return MYCEL_OK;
}

void call_end(struct mycel *m, struct call *c)
{
    pthread_mutex_lock(&m->lock);
    struct call **at = &m->calls;
    while (*at && *at != c) at = &(*at)->next;
    if (*at) *at = c->next;
    if (c->number && !c->ended && !c->lost && m->fd >= 0) {
        const struct client_frame f = {.type = FRAME_CANCEL, .call = c->number};
        char before[512];
        snprintf(before, sizeof before, "%s", mycel_explain());
        if (send_frame(m, &f, -1)) explain(MYCEL_OK, "%s", before);  // the call's own error counts
    }
    pthread_mutex_unlock(&m->lock);
    answers_free(&c->answers);
    c->number = 0;
}

int connection_ask(struct mycel *m, struct client_frame *f, int timeout_ms, struct answer **out)
{
    struct call c;
    struct answer *a = NULL;
    int err = call_begin(m, &c, f, -1);
    if (err) return err;
    err = call_next(m, &c, timeout_ms, &a);
    call_end(m, &c);
    if (out)
        *out = a;
    else
        answer_free(a);
    return err;
}

int connection_tell(struct mycel *m, uint64_t session, struct client_frame *f, int file)
{
    pthread_mutex_lock(&m->lock);
    const bool over = session && (m->fd < 0 || m->sessions != session);
    int err = over ? MYCEL_OK : connect_session(m);
    f->with_file = file >= 0;
    if (!over && !err) err = send_frame(m, f, file);
    pthread_mutex_unlock(&m->lock);
    return err;
}

int connection_pushed(struct mycel *m, int timeout_ms, struct answer **out)
{
    const uint64_t until_ms = deadline(timeout_ms);
    const unsigned cancels = atomic_load(&m->cancels);
    int err = MYCEL_OK;
    pthread_mutex_lock(&m->lock);
    const uint64_t session = m->sessions;
    while (!(*out = answers_take(&m->pushed)) && !err) {
        if (m->fd < 0 || m->sessions != session)
            err = no_peer(m);
        else if (atomic_load(&m->cancels) != cancels)
            err = explain(MYCEL_CANCELLED, "the call was cancelled");
        else if (left_ms(until_ms) == 0)
            err = explain(MYCEL_TIMED_OUT, "timed out: no message within %d ms", timeout_ms);
        else
            wait_for_news(m, until_ms);
    }
    if (*out) m->pushed_count--;
    pthread_mutex_unlock(&m->lock);
    return err;
}

void connection_forked(struct mycel *m)
{
    // Only this thread exists here, and it held the lock while it forked: nothing is half done. Closing the socket
    // doesn't end the parent's session.
    m->reading = m->writing = m->connecting = false;
    m->calls = NULL;  // of the parent's threads
    hang_up(m);
    if (m->wake >= 0) close(m->wake);
    m->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    m->sleepers = 0;
    answers_free(&m->pushed);
    m->pushed_count = 0;
    connection_make_news(m);  // the old one counts threads that wait in the parent
}

void connection_make_news(struct mycel *m)
{
    pthread_condattr_t monotonic;
    pthread_condattr_init(&monotonic);
    pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    pthread_cond_init(&m->news, &monotonic);
    pthread_condattr_destroy(&monotonic);
}
