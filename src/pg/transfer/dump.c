/*
 * dump.c
 *	  Runs pg_dump on this database, for a joining node.
 *
 * Only pg_dump can describe every kind of object in SQL. The backend runs the pg_dump in the folder
 * of the server's own binary, with fork and execve and without a shell. pg_dump connects to this
 * server over its Unix socket, or over TCP if there is none, as the superuser that the cluster was
 * created with. Then it takes the role pg_read_all_data. This role can read the schema, but not the
 * passwords in user mappings.
 *
 * The backend collects the output in memory, since a schema is small. It keeps the standard error
 * for the message in case pg_dump fails. It waits for both pipes and its latch, so it can be
 * interrupted, and after an ERROR it kills pg_dump.
 *
 * The joining node runs the output as a superuser. Before August 2025, the server and pg_dump wrote
 * some names without quotes or with their line breaks, so any owner could add commands to it. So
 * these releases cannot be a sponsor.
 *
 * psql commands: minor versions of pg_dump since August 2025 write \restrict KEY before the first
 * statement and \unrestrict KEY after the last one, where KEY is random. The backend removes these
 * two lines. Other lines that begin with a backslash can be part of a function's body, and stay.
 */
#include "postgres.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "access/transam.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_cast.h"
#include "commands/dbcommands.h"
#include "lib/stringinfo.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "postmaster/postmaster.h"
#include "storage/fd.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/varlena.h"

#include "membership/adopted_roles.h"
#include "node/names.h"
#include "query/catalog.h"
#include "schema/temporary.h"
#include "server/compat_sessions.h"
#include "server/compat_version.h"
#include "server/compat_waits.h"
#include "support/settings.h"
#include "support/wait.h"
#include "tables/repack.h"
#include "transfer/dump.h"
#include "transfer/undumped.h"

extern char **environ;

/* Exit codes of the child process if it cannot become pg_dump. A shell uses the same. */
#define EXIT_CANNOT_REDIRECT 126
#define EXIT_CANNOT_EXECUTE 127

#define MAX_ARGUMENTS 16
#define MAX_STDERR 2000 /* bytes of its standard error that are kept */
#define READ_SIZE 65536
#define PIPES 2
#define LOCK_WAIT_S 60
#define LOOK_MS 1000 /* between two checks while pg_dump is silent; below RP_ANSWER_PACE_MS */

typedef struct Dump
{
	RpCopyAnswer *answer;        /* or NULL */
	int lock_timeout_s;          /* how long it may wait for one lock */
	pid_t pid;                   /* 0 = not running */
	int pipes[PIPES];            /* our ends of its stdout and stderr; -1 = closed */
	int inputs[PIPES];           /* the other ends, until pg_dump runs; -1 = closed */
	int reserved;                /* descriptors that are reserved with PostgreSQL's fd.c */
	StringInfoData texts[PIPES]; /* what it has written to them */
} Dump;

static char *dump_run(RpCopyAnswer *answer, const char *const *arguments, int lock_timeout_s,
					  char **script);
static void dump_start(Dump *dump, const char *path, const char *const *arguments);
static char *dump_read(Dump *dump);
static char *dump_wait(Dump *dump);
static void pipes_close(int *ends);
static void dump_cleanup(int code, Datum arg);
static bool restrict_remove(char *script);

/* ERROR if a cast is temporary. pg_dump would fail, or write a command that cannot be restored. */
static void
casts_check(void)
{
	RpArg args[] = {rp_arg_oid(FirstNormalObjectId)};
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	/* each range type has a cast to its multirange type, which pg_dump omits */
	n = rp_catalog_run("SELECT oid FROM pg_cast WHERE oid >= $1 AND (castsource, casttarget)"
					   " NOT IN (SELECT rngtypid, rngmultitypid FROM pg_range)",
					   SPI_OK_SELECT, args, lengthof(args));
	for (uint64 i = 0; i < n; i++)
	{
		ObjectAddress cast = {CastRelationId, DatumGetObjectId(rp_column(i, 1)), 0};
		ObjectAddress root;
		Oid schema;

		if (rp_temporary_root(&cast, &root, &schema) != RP_NOT_TEMPORARY)
			ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					errmsg("cannot dump the schema, because %s depends on a temporary object",
						   getObjectDescription(&cast, false)),
					errhint("Drop the cast, or end the session that has created it. The join then "
							"continues."));
	}
	rp_catalog_close(&catalog);
}

static void
release_refuse(const char *why)
{
	ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			errmsg("this node cannot dump its schema safely: %s", why),
			errdetail("Any owner of an object could add commands to the dump."),
			errhint("Install the latest minor release of PostgreSQL at the sponsor. The join then "
					"continues."));
}

/* Return why this server is too old to dump its schema, or NULL. */
static char *
release_failure(void)
{
	static const int oldest_safe[] = {150014, 160010, 170006};
	/* not that of our headers: the same library serves all minor releases */
	int version = pg_strtoint32(GetConfigOption("server_version_num", false, false));

	for (size_t i = 0; i < lengthof(oldest_safe); i++)
	{
		if (RP_MAJOR_OF(version) == RP_MAJOR_OF(oldest_safe[i]) && version < oldest_safe[i])
			return psprintf("its server must be updated to PostgreSQL %d.%d or later",
							RP_MAJOR_OF(version), oldest_safe[i] % 100);
	}
	return NULL;
}

char *
rp_dump_section(RpCopyAnswer *answer, RpDumpSection section, const char *snapshot)
{
	bool is_pre_data = section == RP_DUMP_PRE_DATA;
	const char *const arguments[] = {is_pre_data ? "--section=pre-data" : "--section=post-data",
									 psprintf("--snapshot=%s", snapshot),
									 psprintf("--encoding=%s", GetDatabaseEncodingName()),
									 "--no-blobs",
									 "--no-publications",
									 "--no-subscriptions",
									 "--no-tablespaces",
									 "--exclude-schema=" RP_SCHEMA,
									 NULL};
	char *script;
	char *failure;

	if ((failure = release_failure()) != NULL)
		release_refuse(failure);
	casts_check();
	rp_repack_absent_required(); /* its objects would stay on the new node */
	failure = dump_run(answer, arguments, LOCK_WAIT_S, &script);
	if (failure != NULL)
		ereport(ERROR, errcode(ERRCODE_EXTERNAL_ROUTINE_EXCEPTION),
				errmsg("pg_dump failed on this node: %s", failure),
				errhint("The join is retried automatically."));
	if (!restrict_remove(script))
		release_refuse("its pg_dump is older than August 2025");
	return psprintf("%s%s", script, is_pre_data ? rp_undumped_pre_data() : rp_undumped_post_data());
}

/*
 * Each dump reads whole catalogs, which any role can make large. So ask for a schema that cannot
 * exist. pg_dump reports that after it has connected, checked the version and taken its role.
 */
char *
rp_dump_check(void)
{
	const char *const arguments[] = {"--schema=pg_no_such_schema", NULL};
	char *script;
	char *failure = release_failure();

	if (failure == NULL)
		failure = dump_run(NULL, arguments, 1, &script);
	return failure != NULL && strstr(failure, "no matching schemas") == NULL ? failure : NULL;
}

/* Return the path of the pg_dump that belongs to this server. */
static char *
dump_path(void)
{
	char folder[MAXPGPATH];

	strlcpy(folder, my_exec_path, sizeof(folder));
	get_parent_directory(folder);
	return psprintf("%s/pg_dump", folder);
}

/* Run pg_dump. Returns NULL and its output in script, or the reason why it has failed. */
static char *
dump_run(RpCopyAnswer *answer, const char *const *arguments, int lock_timeout_s, char **script)
{
	Dump dump = {.answer = answer,
				 .lock_timeout_s = lock_timeout_s,
				 .pipes = {-1, -1},
				 .inputs = {-1, -1}};
	char *path = dump_path();
	char *failure = NULL;

	if (access(path, X_OK) != 0)
		return psprintf("could not execute \"%s\": %m", path);
	for (int i = 0; i < PIPES; i++)
		initStringInfo(&dump.texts[i]);
	PG_ENSURE_ERROR_CLEANUP(dump_cleanup, PointerGetDatum(&dump));
	{
		dump_start(&dump, path, arguments);
		failure = dump_read(&dump);
		if (failure == NULL)
			failure = dump_wait(&dump);
	}
	PG_END_ENSURE_ERROR_CLEANUP(dump_cleanup, PointerGetDatum(&dump));
	dump_cleanup(0, PointerGetDatum(&dump));
	*script = dump.texts[0].data;
	return failure;
}

/* Return the folder of this server's Unix socket, or "localhost" if it has none. */
static char *
server_host(void)
{
	char *folders = pstrdup(Unix_socket_directories);
	List *list;

	if (SplitDirectoriesString(folders, ',', &list) && list != NIL)
		return linitial(list);
	return "localhost";
}

/*
 * Return the environment of pg_dump: ours, with other connection settings, and messages in English.
 */
static char **
dump_environment(void)
{
	int count = 0, n = 0;
	char **result;

	while (environ[count] != NULL)
		count++;
	result = palloc((count + 10) * sizeof(char *));
	for (int i = 0; i < count; i++)
	{
		/* libpq's own settings, except for the file with passwords */
		bool replaced =
			strncmp(environ[i], "PG", 2) == 0 && strncmp(environ[i], "PGPASSFILE=", 11) != 0;

		if (!replaced && strncmp(environ[i], "LC_ALL=", 7) != 0 &&
			strncmp(environ[i], "LANGUAGE=", 9) != 0)
			result[n++] = environ[i];
	}
	result[n++] = "LC_ALL=C";
	result[n++] = "PGAPPNAME=" RP_DUMP_APPLICATION;
	/* without the first, its backend would keep waiting for a lock after pg_dump was killed */
	result[n++] = "PGOPTIONS=-c client_connection_check_interval=1s " RP_SESSION_OPTIONS;
	result[n++] = psprintf("PGCONNECT_TIMEOUT=%d", Max(rp_connect_timeout_s, 2));
	result[n++] = psprintf("PGHOST=%s", server_host());
	result[n++] = psprintf("PGPORT=%d", PostPortNumber);
	result[n++] = psprintf("PGUSER=%s", GetUserNameFromId(BOOTSTRAP_SUPERUSERID, false));
	result[n++] = psprintf("PGDATABASE=%s", get_database_name(MyDatabaseId));
	result[n] = NULL;
	return result;
}

/* Return the argument vector of pg_dump. */
static char **
dump_arguments(const char *path, const char *const *arguments)
{
	char **result = palloc(sizeof(char *) * MAX_ARGUMENTS);
	int n = 0;

	result[n++] = pstrdup(path);
	result[n++] = "--no-password";
	result[n++] = "--role=pg_read_all_data";
	for (int i = 0; arguments[i] != NULL; i++)
		result[n++] = pstrdup(arguments[i]);
	result[n] = NULL;
	Assert(n < MAX_ARGUMENTS);
	return result;
}

/* Execute pg_dump in the child process. This may call only functions that are safe after fork. */
static void
dump_exec(const char *path, char **arguments, char **environment, int out, int err)
{
	int null = open("/dev/null", O_RDONLY);
	sigset_t none;

	if (null >= 0)
		(void) dup2(null, STDIN_FILENO);
	if (dup2(out, STDOUT_FILENO) < 0 || dup2(err, STDERR_FILENO) < 0)
		_exit(EXIT_CANNOT_REDIRECT);
	(void) signal(SIGPIPE, SIG_DFL);
	(void) sigemptyset(&none);
	(void) sigprocmask(SIG_SETMASK, &none, NULL);
	(void) execve(path, arguments, environment);
	_exit(EXIT_CANNOT_EXECUTE);
}

/*
 * Create a pipe from pg_dump. Other programs that this backend starts do not inherit it. Our end is
 * nonblocking.
 */
static void
pipe_make(Dump *dump, int which)
{
	int ends[2];

	if (!AcquireExternalFD())
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_RESOURCES),
				errmsg("could not run pg_dump: out of file descriptors"),
				errhint("Raise max_files_per_process."));
	dump->reserved++;
	if (pipe(ends) < 0)
		ereport(ERROR, errcode_for_file_access(), errmsg("could not create a pipe: %m"));
	dump->pipes[which] = ends[0];
	dump->inputs[which] = ends[1];
	if (fcntl(ends[0], F_SETFD, FD_CLOEXEC) < 0 || fcntl(ends[1], F_SETFD, FD_CLOEXEC) < 0 ||
		!pg_set_noblock(ends[0]))
		ereport(ERROR, errcode_for_file_access(), errmsg("could not set up a pipe to pg_dump: %m"),
				errhint("The join is retried automatically."));
}

/* Start pg_dump. */
static void
dump_start(Dump *dump, const char *path, const char *const *arguments)
{
	char **all = dump_arguments(path, arguments);
	char **environment = dump_environment();
	pid_t pid;

	pipe_make(dump, 0);
	pipe_make(dump, 1);
	pid = fork();
	if (pid == 0)
		dump_exec(path, all, environment, dump->inputs[0], dump->inputs[1]);
	pipes_close(dump->inputs);
	if (pid < 0)
		ereport(ERROR, errcode(ERRCODE_SYSTEM_ERROR), errmsg("could not start pg_dump: %m"));
	dump->pid = pid;
}

/* Read what is in one pipe, and close the pipe if pg_dump has closed its end. */
static void
pipe_read(Dump *dump, int which)
{
	char bytes[READ_SIZE];
	ssize_t n = read(dump->pipes[which], bytes, sizeof(bytes));

	if (n < 0 && (errno == EAGAIN || errno == EWOULDBLOCK || errno == EINTR))
		return;
	if (n < 0)
		ereport(ERROR, errcode_for_file_access(), errmsg("could not read from pg_dump: %m"));
	if (n == 0)
	{
		(void) close(dump->pipes[which]);
		dump->pipes[which] = -1;
		return;
	}
	if (which == 1)
		n = Min(n, MAX_STDERR - dump->texts[1].len);
	appendBinaryStringInfo(&dump->texts[which], bytes, (int) n);
}

/*
 * Return a text that names a session for which pg_dump has waited too long, or NULL. Its own option
 * for that covers only tables. But every role can lock the view pg_settings, for example.
 */
static char *
blocker_text(int lock_timeout_s)
{
	RpArg args[] = {rp_arg_oid(BOOTSTRAP_SUPERUSERID), rp_arg_int4(lock_timeout_s)};
	char *who;

	rp_sessions_refresh();
	who = rp_catalog_text(
		"SELECT coalesce(min(coalesce('process ' || nullif(p, 0), 'a prepared transaction')), '')"
		" FROM pg_stat_activity JOIN pg_locks USING (pid), unnest(pg_blocking_pids(pid)) p"
		" WHERE application_name = '" RP_DUMP_APPLICATION "' AND usesysid = $1"
		" AND datname = current_database()"
		" AND NOT granted AND waitstart < clock_timestamp() - $2 * interval '1 s'",
		args, lengthof(args));
	return who[0] == '\0' ? NULL : psprintf("it waits for a lock of %s", who);
}

/* Read both pipes to their ends. Returns NULL, or the reason why pg_dump cannot continue. */
static char *
dump_read(Dump *dump)
{
	while (dump->pipes[0] >= 0 || dump->pipes[1] >= 0)
	{
		WaitEventSet *set = rp_wait_event_set_create(CurrentMemoryContext, PIPES + 2);
		WaitEvent event;
		int nevents;
		char *blocker;

		AddWaitEventToSet(set, WL_LATCH_SET, PGINVALID_SOCKET, MyLatch, NULL);
		AddWaitEventToSet(set, WL_EXIT_ON_PM_DEATH, PGINVALID_SOCKET, NULL, NULL);
		for (int i = 0; i < PIPES; i++)
		{
			if (dump->pipes[i] >= 0)
				AddWaitEventToSet(set, WL_SOCKET_READABLE, dump->pipes[i], NULL, NULL);
		}
		nevents = WaitEventSetWait(set, LOOK_MS, &event, 1, rp_wait_event(RP_WAIT_DUMP));
		FreeWaitEventSet(set);
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
		if (nevents == 0 && (blocker = blocker_text(dump->lock_timeout_s)) != NULL)
			return blocker;
		if (dump->answer != NULL)
			rp_answer_continue(dump->answer);
		for (int i = 0; i < PIPES; i++)
		{
			if (dump->pipes[i] >= 0)
				pipe_read(dump, i);
		}
	}
	return NULL;
}

/* Reap pg_dump, which has closed both pipes. Returns NULL, or the reason why it has failed. */
static char *
dump_wait(Dump *dump)
{
	pid_t pid = dump->pid;
	int status;

	Assert(pid > 0 && dump->pipes[0] < 0 && dump->pipes[1] < 0);
	while (waitpid(pid, &status, 0) < 0)
	{
		if (errno != EINTR)
			ereport(ERROR, errcode(ERRCODE_SYSTEM_ERROR), errmsg("could not wait for pg_dump: %m"));
	}
	dump->pid = 0;
	if (WIFEXITED(status) && WEXITSTATUS(status) == 0)
		return NULL;
	return dump->texts[1].len > 0 ? pchomp(dump->texts[1].data) : wait_result_to_str(status);
}

static void
pipes_close(int *ends)
{
	for (int i = 0; i < PIPES; i++)
	{
		if (ends[i] >= 0)
			(void) close(ends[i]);
		ends[i] = -1;
	}
}

/* Close the pipes, and kill and reap pg_dump if it still runs. */
static void
dump_cleanup(int code, Datum arg)
{
	Dump *dump = (Dump *) DatumGetPointer(arg);

	(void) code;
	pipes_close(dump->pipes);
	pipes_close(dump->inputs);
	for (; dump->reserved > 0; dump->reserved--)
		ReleaseExternalFD();
	if (dump->pid != 0)
	{
		(void) kill(dump->pid, SIGKILL);
		while (waitpid(dump->pid, NULL, 0) < 0 && errno == EINTR)
			;
	}
	dump->pid = 0;
}

/* Overwrite a line with blanks. */
static void
line_blank(char *line)
{
	while (*line != '\0' && *line != '\n')
		*line++ = ' ';
}

/*
 * Blank out \restrict before the first statement, and the \unrestrict with the same key. Returns
 * false if there is none.
 */
static bool
restrict_remove(char *script)
{
	char *line = script;
	char *closing;
	char *found;
	size_t length;

	while (line[0] == '\n' || strncmp(line, "--", 2) == 0)
	{
		line += strcspn(line, "\n");
		if (*line == '\n')
			line++;
	}
	if (strncmp(line, "\\restrict ", 10) != 0)
		return false;
	length = strcspn(line, "\n");
	closing = psprintf("\n\\un%.*s\n", (int) length - 1, line + 1);
	line_blank(line);
	found = strstr(script, closing);
	if (found != NULL)
		line_blank(found + 1);
	pfree(closing);
	return true;
}
