/*
 * lost_work.c
 *	  Shows lost work, and saves displaced rows before a node loses them.
 *
 * A displaced row is in no table, so a dump lacks it. A node that leaves its group deletes its own
 * copy. The file has one JSON object on each line: {"key": ..., "row": ..., "relation": ...}.
 */
#include "postgres_fe.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "commands.h"
#include "lost_work.h"
#include "output.h"

void
lost_work_print(Session *node, const char *table)
{
	const PGresult *rows;
	const char *total;

	/* the SQL objects of release 0.2.0 lack the view */
	if (sql_value(node, "SELECT to_regclass('replp2p.lost_work')", NO_ARGS) == NULL)
		return;
	rows = sql_rows(
		node,
		psprintf("SELECT CASE WHEN older_rows > 0 THEN 'CRITICAL: lost' ELSE 'Lost' END"
				 " || ' work since ' || since::timestamptz(0), description,"
				 " CASE WHEN id IS NULL THEN 'Look at the rows, and then acknowledge them:'"
				 " ELSE 'Run one of these, with values of your choice:' END, hint, count(*) OVER ()"
				 " FROM replp2p.lost_work, (SELECT %s::regclass) t (chosen)"
				 " WHERE chosen IS NULL OR relation = chosen OR tables ? chosen::text"
				 " ORDER BY older_rows DESC, since DESC LIMIT %d",
				 table, options.limit),
		NO_ARGS);
	if (PQntuples(rows) == 0)
		return;
	findings_print(rows);
	total = PQgetvalue(rows, 0, 4);
	if (strtoll(total, NULL, 10) > PQntuples(rows))
		printf("\nThese are the worst of %s causes. --limit shows more.\n", total);
	printf("\nThe latest conflicts:\n");
}

void
displaced_announce(Session *node)
{
	const char *counts =
		extension_exists(node)
			? sql_list(node,
					   "SELECT count(*) || ' of ' || relation FROM replp2p.displaced"
					   " GROUP BY relation",
					   NO_ARGS)
			: NULL;

	if (counts == NULL)
		return;
	pg_log_warning("database %s has displaced rows, which its tables and a dump lack: %s",
				   session_place(node), text_clean(counts));
	if (options.save_displaced == NULL)
		pg_log_warning_hint("See \"replp2p conflicts\". --save-displaced writes them to a file.");
}

void
displaced_save(Session *node)
{
	const char *path = options.save_displaced;
	const PGresult *rows;
	FILE *file;
	int fd;

	if (path == NULL || options.dry_run || !extension_exists(node))
		return;
	rows = sql_rows(node,
					"SELECT jsonb_build_object('relation', relation, 'key', key, 'row', d.row)"
					" FROM replp2p.displaced d ORDER BY relation::text, key",
					NO_ARGS);
	/* a second run may find no rows any more, and must not replace those of the first */
	fd = open(path, O_WRONLY | O_CREAT | O_EXCL, S_IRUSR | S_IWUSR);
	if (fd < 0 || (file = fdopen(fd, "w")) == NULL)
		fail("Name a file that does not exist.", "could not create file \"%s\": %m", path);
	for (int i = 0; i < PQntuples(rows); i++)
		fprintf(file, "%s\n", PQgetvalue(rows, i, 0));
	if (fflush(file) != 0 || ferror(file) || fsync(fd) != 0 || fclose(file) != 0)
		fail("Remove it, and run the command again.", "could not write file \"%s\": %m", path);
	pg_log_info("displaced rows that were written to \"%s\": %d", path, PQntuples(rows));
}
