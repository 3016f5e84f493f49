// Preloaded into an operator. Its wall clock is a minute ahead for as long as the file $WRONG_CLOCK exists.
#define _GNU_SOURCE
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *time)
{
	int result = syscall(SYS_clock_gettime, clock, time);
	if (result == 0 && clock == CLOCK_REALTIME && access(getenv("WRONG_CLOCK"), F_OK) == 0)
		time->tv_sec += 60;
	return result;
}
