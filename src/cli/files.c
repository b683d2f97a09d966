/*
 * files.c
 *	  Lets the assembler include the files of the folders queries and console.
 */
#include "postgres_fe.h"

#include "files.h"

/* The path of the sources with a slash, if the build is in another directory. */
#ifndef SOURCES
#define SOURCES ""
#endif

#define EMBED(name, path) \
	__asm__(".pushsection .rodata\n.global " #name "\n" #name ":\n.incbin \"" SOURCES \
			"src/cli/" path "\"\n.byte 0\n.popsection")

EMBED(check_sql, "queries/check.sql");
EMBED(settings_sql, "queries/settings.sql");
EMBED(schema_sql, "queries/schema.sql");
EMBED(schema_differences_sql, "queries/schema_differences.sql");
EMBED(config_sql, "queries/config.sql");
EMBED(standby_sql, "queries/standby.sql");
EMBED(hba_sql, "queries/hba.sql");
EMBED(dependents_sql, "queries/dependents.sql");
EMBED(join_progress_sql, "queries/join_progress.sql");
EMBED(report_sql, "queries/report.sql");
EMBED(summary_sql, "queries/summary.sql");
EMBED(status_sql, "queries/status.sql");
EMBED(feeds_sql, "queries/feeds.sql");
EMBED(metrics_sql, "queries/metrics.sql");
EMBED(conflicts_sql, "queries/conflicts.sql");

EMBED(console_html, "console/console.html");
EMBED(console_css, "console/console.css");
EMBED(console_js, "console/console.js");
