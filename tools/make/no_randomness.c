// Preloaded into release builds to make them reproducible. The build script of promql-parser writes a table in the order of a
// randomly seeded hash map. This library returns zeros to build scripts that ask for random bytes, and affects no other program.
#define _GNU_SOURCE
#include <errno.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/types.h>
#include <unistd.h>

ssize_t getrandom(void *to, size_t bytes, unsigned flags)
{
	if (strcmp(program_invocation_short_name, "build_script_build") != 0)
		return syscall(SYS_getrandom, to, bytes, flags);
	memset(to, 0, bytes);
	return bytes;
}
