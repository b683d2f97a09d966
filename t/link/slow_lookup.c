/*
 * slow_lookup.c
 *	  For LD_PRELOAD: lookups in the background take six seconds, as with a silent name server.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <netdb.h>
#include <time.h>

static time_t done; /* for all lookups of the process */

int
getaddrinfo_a(int mode, struct gaicb *list[], int n, struct sigevent *event)
{
	__typeof__(&getaddrinfo_a) real = dlsym(RTLD_NEXT, "getaddrinfo_a");

	done = time(NULL) + 7;
	return real(mode, list, n, event);
}

int
gai_error(struct gaicb *request)
{
	__typeof__(&gai_error) real = dlsym(RTLD_NEXT, "gai_error");

	return time(NULL) < done ? EAI_INPROGRESS : real(request);
}
