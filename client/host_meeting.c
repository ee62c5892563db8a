#include "client/host_meeting.h"

#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "core/bytes.h"

enum { CONNECTIONS_MAX = 1024 };

union passed_file {
    struct cmsghdr head;
    char bytes[CMSG_SPACE(sizeof(int))];
};

static void hang_up(struct host_meeting *m)
{
    if (m->socket >= 0) close(m->socket);
    m->socket = -1;
}

// Anybody may take or dial an abstract name.
static bool is_own_user(int socket)
{
    struct ucred other;
    socklen_t size = sizeof other;
    return getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &other, &size) == 0 && other.uid == geteuid();
}

static void open_socket(struct host_meeting *m)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX, .sun_path = "\0mycel-ranks-"};
    hex_encode(address.sun_path + 1 + strlen(address.sun_path + 1), m->name, sizeof m->name);
    const struct sockaddr *at = (const struct sockaddr *)&address;
    m->socket = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    const bool works = m->leads ? bind(m->socket, at, sizeof address) == 0 && listen(m->socket, CONNECTIONS_MAX) == 0
                                : connect(m->socket, at, sizeof address) == 0 && is_own_user(m->socket);
    if (!works) hang_up(m);
}

static void map(struct host_meeting *m, int file)
{
    struct stat st;
    if (fstat(file, &st) != 0 || (size_t)st.st_size != m->bytes) return;
    void *memory = mmap(NULL, m->bytes, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    m->memory = memory == MAP_FAILED ? NULL : memory;
}

static void hand_out(struct host_meeting *m)
{
    const int file = memfd_create("mycel-ranks", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    if (file < 0) return;
    if (ftruncate(file, (off_t)m->bytes) == 0 && fcntl(file, F_ADD_SEALS, F_SEAL_SHRINK | F_SEAL_GROW) == 0)
        map(m, file);
    union passed_file passed = {.head = {.cmsg_len = CMSG_LEN(sizeof file), SOL_SOCKET, SCM_RIGHTS}};
    memcpy(CMSG_DATA(&passed.head), &file, sizeof file);
    struct iovec byte = {&(char){0}, 1};
    const struct msghdr message = {
        .msg_iov = &byte, .msg_iovlen = 1, .msg_control = &passed, .msg_controllen = sizeof passed};
    for (int i = 0; m->memory && i < CONNECTIONS_MAX; i++) {
        const int other = accept4(m->socket, NULL, NULL, SOCK_CLOEXEC);
        if (other < 0) break;
        if (is_own_user(other)) (void)sendmsg(other, &message, MSG_DONTWAIT | MSG_NOSIGNAL);
        close(other);
    }
    close(file);
}

static void take(struct host_meeting *m)
{
    union passed_file passed = {0};
    struct iovec byte = {&(char){0}, 1};
    struct msghdr message = {
        .msg_iov = &byte, .msg_iovlen = 1, .msg_control = &passed, .msg_controllen = sizeof passed};
    int file;
    if (recvmsg(m->socket, &message, MSG_CMSG_CLOEXEC) != 1 || passed.head.cmsg_len != CMSG_LEN(sizeof file)) return;
    memcpy(&file, CMSG_DATA(&passed.head), sizeof file);
    map(m, file);
    close(file);
}

void host_meeting_open(struct host_meeting *m, const uint8_t name[32], bool leads, size_t bytes)
{
    *m = (struct host_meeting){.leads = leads, .bytes = bytes, .socket = -1};
    memcpy(m->name, name, sizeof m->name);
    if (leads) open_socket(m);
}

void host_meeting_go_on(struct host_meeting *m)
{
    m->operations++;
    if (m->operations == 1 && !m->leads) open_socket(m);
    if (m->operations == 2 && m->leads && m->socket >= 0) hand_out(m);
    if (m->operations == 3 && !m->leads && m->socket >= 0) take(m);
    if (m->operations == HOST_MEETING_OPERATIONS) hang_up(m);
}

void host_meeting_close(struct host_meeting *m)
{
    hang_up(m);
    if (m->memory) munmap(m->memory, m->bytes);
    m->memory = NULL;
}
