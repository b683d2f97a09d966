/*
 * password_file.c
 *	  The password of the role for peers, in the password file of the server's user.
 *
 * libpq reads that file when a node connects. These functions let a superuser set up a node without
 * a shell on its machine. They concern only lines for all hosts and ports.
 *
 * libpq ignores a file that the group can read. Kubernetes gives the group access to all files of a
 * volume at each mount, so the gossip worker takes it away again when it starts.
 */
#include "postgres.h"

#include <fcntl.h>
#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/hashfn.h"
#include "common/string.h"
#include "fmgr.h"
#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "nodes/pg_list.h"
#include "storage/fd.h"
#include "utils/builtins.h"

#include "link/password_file.h"

PG_FUNCTION_INFO_V1(rp_peer_password);
PG_FUNCTION_INFO_V1(rp_set_peer_password);

#define ALL_SERVERS "*:*:"
#define FIELDS_BEFORE_ROLE 3

/* Return the path at which libpq looks for the file, or NULL if there is none. */
static char *
file_find(void)
{
	const char *named = getenv("PGPASSFILE");
	char home[MAXPGPATH];

	if (named != NULL && named[0] != '\0')
		return pstrdup(named);
	return get_home_path(home) ? psprintf("%s/.pgpass", home) : NULL;
}

void
rp_password_file_protect(void)
{
	const char *path = file_find();
	struct stat status;

	if (path != NULL && stat(path, &status) == 0 && S_ISREG(status.st_mode) &&
		(status.st_mode & (S_IRWXG | S_IRWXO)) != 0 && chmod(path, status.st_mode & S_IRWXU) == 0)
		ereport(LOG,
				errmsg("removed the access of group and others to password file \"%s\"", path));
}

uint64
rp_password_file_version(void)
{
	const char *path = file_find();
	struct stat status;

	if (path == NULL || stat(path, &status) != 0)
		return 0;
	return hash_combine64(hash_combine64(status.st_ino, status.st_size), status.st_ctime) | 1;
}

/* Return the path of the file for an SQL function. ERROR unless a superuser calls it. */
static char *
file_path(void)
{
	char *path = file_find();

	if (!superuser())
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("must be superuser to use the password file of the server"));
	if (path == NULL)
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_FILE),
				errmsg("the user that runs the server has no home directory"),
				errhint("Start the server with the environment variable PGPASSFILE."));
	return path;
}

static const char *
database_name(void)
{
	return DatumGetCString(DirectFunctionCall1(current_database, 0));
}

/* Return the next field of a line, and advance *rest past it. */
static char *
field_read(const char **rest)
{
	StringInfo field = makeStringInfo();
	const char *c = *rest;

	for (; *c != '\0' && *c != ':'; c++)
	{
		c += c[0] == '\\' && c[1] != '\0';
		appendStringInfoChar(field, *c);
	}
	*rest = c + (*c == ':');
	return field->data;
}

static void
field_append(StringInfo line, const char *field)
{
	if (field[0] == '\0' || strpbrk(field, "\r\n") != NULL)
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("role and password must not be empty, or contain a line break"));
	appendStringInfoChar(line, ':');
	for (; *field != '\0'; field++)
	{
		if (strchr(":\\*", *field) != NULL)
			appendStringInfoChar(line, '\\');
		appendStringInfoChar(line, *field);
	}
}

/* If a line is for a role in the database `here` on all servers, return where its password begins.
 */
static const char *
line_match(const char *line, const char *here, const char *role)
{
	const char *rest;
	const char *database;

	if (strncmp(line, ALL_SERVERS, strlen(ALL_SERVERS)) != 0)
		return NULL;
	rest = line + strlen(ALL_SERVERS);
	database = field_read(&rest);
	return (strcmp(database, "*") == 0 || strcmp(database, here) == 0) &&
				   strcmp(field_read(&rest), role) == 0 && rest[-1] == ':'
			   ? rest
			   : NULL;
}

/* Return the lines of the file, without their ends. */
static List *
lines_read(const char *path)
{
	FILE *file = AllocateFile(path, "r");
	List *lines = NIL;
	char *line;

	if (file == NULL && errno == ENOENT)
		return NIL;
	while (file != NULL && (line = pg_get_line(file, NULL)) != NULL)
	{
		(void) pg_strip_crlf(line);
		lines = lappend(lines, line);
	}
	if (file == NULL || ferror(file))
		ereport(ERROR, errcode_for_file_access(), errmsg("could not read file \"%s\": %m", path));
	FreeFile(file);
	return lines;
}

/* Return the password of a role for this database on all servers, or NULL. */
static char *
password_find(const char *path, const char *role)
{
	const List *lines = lines_read(path);
	const ListCell *cell;

	foreach(cell, lines)
	{
		const char *rest = line_match(lfirst(cell), database_name(), role);

		if (rest != NULL)
			return field_read(&rest);
	}
	return NULL;
}

/* Return the role of a line, which can be "*". */
static const char *
line_role(const char *line)
{
	for (int i = 0; i < FIELDS_BEFORE_ROLE; i++)
		(void) field_read(&line);
	return field_read(&line);
}

char *
rp_password_if_hidden(const char *database, const char *role)
{
	const char *path = file_find();
	bool is_hidden = getenv("PGPASSWORD") != NULL;
	struct stat status;
	const ListCell *cell;
	const List *lines;

	/* libpq does not use such a file either */
	if (path == NULL || stat(path, &status) != 0 || !S_ISREG(status.st_mode) ||
		(status.st_mode & (S_IRWXG | S_IRWXO)) != 0 || access(path, R_OK) != 0)
		return NULL;
	lines = lines_read(path);
	foreach(cell, lines)
	{
		const char *rest = line_match(lfirst(cell), database, role);

		if (rest != NULL)
			return is_hidden ? field_read(&rest) : NULL;
		/* the user has chosen a password for this role on some hosts */
		if (strcmp(line_role(lfirst(cell)), role) == 0)
			return NULL;
		is_hidden |= strcmp(line_role(lfirst(cell)), "*") == 0;
	}
	return NULL;
}

/* Write to a file that only its owner may read. flag: O_APPEND or O_TRUNC. */
static void
file_write(const char *path, int flag, const StringInfoData *text)
{
	int file = OpenTransientFilePerm(path, O_WRONLY | O_CREAT | flag, S_IRUSR | S_IWUSR);

	if (file < 0 || fchmod(file, S_IRUSR | S_IWUSR) != 0 ||
		write(file, text->data, text->len) != text->len || pg_fsync(file) != 0)
		ereport(ERROR, errcode_for_file_access(), errmsg("could not write file \"%s\": %m", path),
				errhint("Let the user that runs the server write it, or start the server with the "
						"environment variable PGPASSFILE."));
	CloseTransientFile(file);
}

/* Change the password in the lines for a role. Readers see either the old file, or the new one. */
static void
password_replace(const char *path, const char *role, const char *password)
{
	const List *lines = lines_read(path);
	StringInfo text = makeStringInfo();
	char target[PATH_MAX]; /* a symbolic link stays one */
	const char *draft;
	const ListCell *cell;

	foreach(cell, lines)
	{
		const char *line = lfirst(cell);
		const char *old = line_match(line, database_name(), role);

		appendBinaryStringInfo(text, line,
							   old != NULL ? (int) (old - 1 - line) : (int) strlen(line));
		if (old != NULL)
			field_append(text, password);
		appendStringInfoChar(text, '\n');
	}
	if (realpath(path, target) == NULL)
		ereport(ERROR, errcode_for_file_access(), errmsg("could not find file \"%s\": %m", path));
	draft = psprintf("%s.%d", target, MyProcPid);
	PG_TRY();
	{
		file_write(draft, O_TRUNC, text);
		(void) durable_rename(draft, target, ERROR);
	}
	PG_FINALLY();
	{
		(void) unlink(draft);
	}
	PG_END_TRY();
}

/* SQL: peer_password(role_name name) -> text. */
Datum
rp_peer_password(PG_FUNCTION_ARGS)
{
	const char *password = password_find(file_path(), NameStr(*PG_GETARG_NAME(0)));

	if (password == NULL)
		PG_RETURN_NULL();
	PG_RETURN_TEXT_P(cstring_to_text(password));
}

/* SQL: set_peer_password(role_name name, password text, replace boolean). */
Datum
rp_set_peer_password(PG_FUNCTION_ARGS)
{
	const char *path = file_path();
	const char *role = NameStr(*PG_GETARG_NAME(0));
	const char *password = text_to_cstring(PG_GETARG_TEXT_PP(1));
	const char *stored = password_find(path, role);
	StringInfo line = makeStringInfo();

	if (stored != NULL && PG_GETARG_BOOL(2))
	{
		password_replace(path, role, password);
		PG_RETURN_VOID();
	}
	if (stored != NULL && strcmp(stored, password) == 0)
		PG_RETURN_VOID();
	if (stored != NULL)
		ereport(ERROR, errcode(ERRCODE_DUPLICATE_OBJECT),
				errmsg("file \"%s\" has another password for role \"%s\"", path, role),
				errhint(
					"Groups that share a server need different roles for peers. If no node "
					"on this machine uses the role, drop it, and remove its line from the file."));
	/* the last line may lack its end */
	appendStringInfoString(line, "\n" ALL_SERVERS "*");
	field_append(line, role);
	field_append(line, password);
	appendStringInfoChar(line, '\n');
	file_write(path, O_APPEND, line);
	PG_RETURN_VOID();
}
