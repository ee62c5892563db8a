#include "node/sandbox/etc.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/sandbox/network.h"
#include "node/sandbox/reach.h"

// Distributions move their interpreters' settings to /etc, and leave links in /usr. Of /etc/ssl and /etc/pki only the
// public parts are shown.
static const char *const shown[] = {"/etc/alternatives",
                                    "/etc/ld.so.cache",
                                    "/etc/fonts",
                                    "/etc/localtime",
                                    "/etc/mime.types",
                                    "/etc/{timezone,os-release,services,protocols,papersize}",
                                    "/etc/{R,java,java-*,octave,matplotlibrc,ImageMagick-*,openmpi}",
                                    "/etc/ssl/{certs,openssl.cnf}",
                                    "/etc/{crypto-policies,pki/ca-trust,pki/java,pki/tls/certs,pki/tls/cert.pem}"};

void etc_find_shown(glob_t *found)
{
    *found = (glob_t){0};
    for (size_t i = 0; i < sizeof shown / sizeof *shown; i++)  // what is missing isn't shown
        (void)glob(shown[i], GLOB_APPEND | GLOB_BRACE | GLOB_NOSORT, NULL, found);
}

// Appends the lines of the machine's file that begin with `start`.
static void copy_lines(int to, const char *path, const char *start)
{
    FILE *file = fopen(path, "re");
    char *line = NULL;
    size_t room = 0;
    while (file && getline(&line, &room, file) > 0)
        if (strncmp(line, start, strlen(start)) == 0) dprintf(to, "%.*s\n", (int)strcspn(line, "\n"), line);
    free(line);
    if (file) fclose(file);
}

// After a failure it returns -1, to which nothing can be written.
static int begin_file(struct etc_files *files, const char *path)
{
    files->paths[files->count] = path;
    return files->fds[files->count++] = memfd_create("etc", MFD_CLOEXEC);
}

bool etc_names_interface(const char *text)
{
    static const char *const names[] = {"NCCL_SOCKET_IFNAME",
                                        "NCCL_SOCKET_FAMILY",
                                        "NCCL_OOB_NET_IFNAME",
                                        "NCCL_IB_HCA",
                                        "NCCL_COMM_ID",
                                        "NCCL_RAS_ADDR",
                                        "NCCL_NET"};
    const size_t size = strcspn(text, "= \t\n");
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (size == strlen(names[i]) && strncmp(text, names[i], size) == 0) return true;
    return false;
}

static void copy_nccl_settings(struct etc_files *files, const char *path)
{
    struct stat st;
    const bool is_public = stat(path, &st) == 0 && S_ISREG(st.st_mode) && st.st_mode & S_IROTH;
    FILE *file = is_public ? fopen(path, "re") : NULL;
    char *line = NULL;
    size_t room = 0;
    if (!file) return;
    const int to = begin_file(files, path);
    while (getline(&line, &room, file) > 0)
        if (!etc_names_interface(line + strspn(line, " \t"))) dprintf(to, "%s", line);
    dprintf(to, "\n");  // An empty file would count as a failure.
    free(line);
    fclose(file);
}

bool etc_files_make(struct etc_files *files, const char *host_name, bool network, bool gpus)
{
    const bool root = geteuid() == 0;
    const unsigned uid = root ? SANDBOX_UID : getuid(), gid = root ? SANDBOX_UID : getgid();
    *files = (struct etc_files){0};
    dprintf(begin_file(files, "/etc/passwd"), ETC_USER ":x:%u:%u::/task:/bin/sh\n", uid, gid);
    dprintf(begin_file(files, "/etc/group"), ETC_USER ":x:%u:\n", gid);
    const int hosts = begin_file(files, "/etc/hosts");
    dprintf(hosts, "127.0.0.1 localhost\n::1 localhost\n127.0.0.1 %s\n", host_name);
    if (network) {
        copy_lines(hosts, "/etc/hosts", "");
        const int resolver = begin_file(files, "/etc/resolv.conf");
        dprintf(resolver, "nameserver " NETWORK_NAME_SERVER "\n");
        copy_lines(resolver, "/etc/resolv.conf", "search");
        copy_lines(resolver, "/etc/resolv.conf", "domain");
    }
    if (gpus) {
        copy_nccl_settings(files, "/etc/nccl.conf");
        copy_nccl_settings(files, "/etc/rccl.conf");
    }
    for (size_t i = 0; i < files->count; i++)
        if (lseek(files->fds[i], 0, SEEK_CUR) <= 0 || lseek(files->fds[i], 0, SEEK_SET)) return false;
    return true;
}

void etc_files_close(struct etc_files *files)
{
    for (size_t i = 0; i < files->count; i++)
        if (files->fds[i] >= 0) close(files->fds[i]);
    files->count = 0;
}
