/*
 * at_once.c
 *	  Does the same work for several members at once, each in a thread.
 *
 * A login takes about ten round trips, and a member that is down takes seconds. One after the
 * other, 16 distant members would take half a minute.
 *
 * Only the main thread calls exit(), because the libraries clean up what other threads still use.
 */
#include "postgres_fe.h"

#include <pthread.h>
#include <stdatomic.h>

#include "at_once.h"

/* What the threads of one call share. */
typedef struct Team
{
	void (*work)(int i, void *arg);
	void *arg;
	atomic_bool has_failed;
	int status; /* written by the first thread that fails */
} Team;

typedef struct Task
{
	Team *team;
	int i;
	pthread_t thread;
	bool has_thread;
} Task;

static _Thread_local Team *own_team = NULL;

static void *
task_run(void *arg)
{
	const Task *task = arg;

	own_team = task->team;
	own_team->work(task->i, own_team->arg);
	return NULL;
}

void
at_once(int n, void (*work)(int i, void *arg), void *arg)
{
	Team team = {work, arg};
	Task *tasks = pg_malloc0(n * sizeof(Task));

	for (int i = 0; i < n; i++)
	{
		tasks[i] = (Task) {&team, i};
		tasks[i].has_thread = pthread_create(&tasks[i].thread, NULL, task_run, &tasks[i]) == 0;
	}
	for (int i = 0; i < n; i++)
	{
		if (tasks[i].has_thread)
			pthread_join(tasks[i].thread, NULL);
	}
	if (team.has_failed)
		exit(team.status);
	/* the system can refuse further threads */
	for (int i = 0; i < n; i++)
	{
		if (!tasks[i].has_thread)
			work(i, arg);
	}
	free(tasks);
}

bool
is_at_once(void)
{
	return own_team != NULL;
}

void
failure_begin(void)
{
	if (own_team != NULL && atomic_exchange(&own_team->has_failed, true))
		pthread_exit(NULL);
}

void
failure_end(int status)
{
	if (own_team == NULL)
		exit(status);
	own_team->status = status;
	pthread_exit(NULL);
}
