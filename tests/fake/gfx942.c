// gfx942/main.go describes the messages.
#include "tests/fake/gfx942.h"

#include <elf.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <pthread.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "tests/fake/reach.h"

enum { MESSAGE_OPEN, MESSAGE_LAUNCH, MESSAGE_PAGE, MESSAGE_FETCH, MESSAGE_STORE, MESSAGE_DONE, MESSAGE_FAULTED };
enum { UNMAPPED, READABLE, WRITABLE };
enum { PAGE = 4096 };

struct message {
    uint64_t kind, number, size;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pid_t owner;  // of the emulator; a forked process starts its own
static int channel, probe[2];
static char received[2 * PAGE + 1];

static _Noreturn void give_up(const char *cause)
{
    fprintf(stderr, "the emulator of gfx942 failed: %s\n", cause);
    abort();
}

bool gfx942_is_used(void)
{
    return getenv("MYCEL_FAKE_GFX942");
}

static void start(void)
{
    char *path = getenv("MYCEL_FAKE_GFX942");
    int ends[2];
    pid_t child;
    posix_spawn_file_actions_t actions;
    if (!path || socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) || pipe2(probe, O_CLOEXEC | O_NONBLOCK))
        give_up(strerror(errno));
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, ends[1], STDIN_FILENO);
    const int error = posix_spawn(&child, path, &actions, NULL, (char *[]){path, NULL}, environ);
    if (error) give_up(strerror(error));
    posix_spawn_file_actions_destroy(&actions);
    close(ends[1]);
    channel = ends[0];
    owner = getpid();
}

static void send_bytes(const void *bytes, size_t size)
{
    for (size_t done = 0; done < size;) {
        const ssize_t count = send(channel, (const char *)bytes + done, size - done, MSG_NOSIGNAL);
        if (count < 0 && errno != EINTR) give_up("it has ended");
        if (count > 0) done += (size_t)count;
    }
}

static void receive_bytes(void *bytes, size_t size)
{
    for (size_t done = 0; done < size;) {
        const ssize_t count = read(channel, (char *)bytes + done, size - done);
        if (!count || (count < 0 && errno != EINTR)) give_up("it has ended");
        if (count > 0) done += (size_t)count;
    }
}

// A system call fails where an access would raise a signal. Adding 0 atomically can't undo a store of another thread.
static uint64_t rights_of(char *page)
{
    static uint32_t nobody_waits;
    const unsigned add_zero = FUTEX_OP(FUTEX_OP_ADD, 0, FUTEX_OP_CMP_LT, 0);
    char byte;
    if (write(probe[1], page, 1) != 1 || read(probe[0], &byte, 1) != 1) return UNMAPPED;
    return syscall(SYS_futex, &nobody_waits, FUTEX_WAKE_OP_PRIVATE, 0, 0, page, add_zero) < 0 ? READABLE : WRITABLE;
}

static void send_page(char *page)
{
    const uint64_t rights = reach_allows((uintptr_t)page) ? rights_of(page) : UNMAPPED;
    const struct message m = {MESSAGE_PAGE, rights, rights == UNMAPPED ? 0 : PAGE};
    send_bytes(&m, sizeof m);
    send_bytes(page, m.size);
}

// Serves the emulator's accesses until it answers.
static struct message await_answer(void)
{
    for (struct message m;;) {
        receive_bytes(&m, sizeof m);
        if (m.size >= sizeof received) give_up("a message is too long");
        receive_bytes(received, m.size);
        received[m.size] = 0;
        char *page = (char *)(uintptr_t)m.number;
        switch (m.kind) {
        case MESSAGE_FETCH: send_page(page); break;
        case MESSAGE_STORE:
            for (size_t k = 0; k < PAGE; k++)
                if (received[PAGE + k]) page[k] = received[k];
            break;
        case MESSAGE_FAULTED: fprintf(stderr, "gfx942: %s\n", received); return m;
        case MESSAGE_DONE: return m;
        default: give_up(received);
        }
    }
}

static struct message ask(struct message m, const void *head, size_t head_size, const void *body, size_t body_size)
{
    pthread_mutex_lock(&lock);
    if (owner != getpid()) start();
    m.size = head_size + body_size;
    send_bytes(&m, sizeof m);
    send_bytes(head, head_size);
    send_bytes(body, body_size);
    m = await_answer();
    pthread_mutex_unlock(&lock);
    return m;
}

// The linker writes the table of sections last.
uint64_t gfx942_open(const void *image, const char *name)
{
    Elf64_Ehdr head;
    memcpy(&head, image, sizeof head);
    const size_t size = head.e_shoff + (size_t)head.e_shnum * head.e_shentsize;
    const struct message m = ask((struct message){.kind = MESSAGE_OPEN}, name, strlen(name) + 1, image, size);
    return (uint64_t)getpid() << 32 | m.number;
}

bool gfx942_launch(uint64_t kernel, const unsigned grid[3], const unsigned block[3], unsigned dynamic_bytes,
                   const void *arguments, size_t size)
{
    const uint32_t shape[] = {grid[0], grid[1], grid[2], block[0], block[1], block[2], dynamic_bytes};
    const struct message m = {.kind = MESSAGE_LAUNCH, .number = (uint32_t)kernel};
    if (kernel >> 32 != (uint64_t)getpid()) give_up("the kernel was opened before a fork");
    return ask(m, shape, sizeof shape, arguments, size).kind == MESSAGE_DONE;
}
