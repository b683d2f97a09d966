/*
 * files.c
 *	  Includes the files of the folders queries and console.
 */
#include "postgres_fe.h"

#include "files.h"

const char check_sql[] = {
#embed "queries/check.sql" suffix(, 0)
};

const char settings_sql[] = {
#embed "queries/settings.sql" suffix(, 0)
};

const char schema_sql[] = {
#embed "queries/schema.sql" suffix(, 0)
};

const char schema_differences_sql[] = {
#embed "queries/schema_differences.sql" suffix(, 0)
};

const char config_sql[] = {
#embed "queries/config.sql" suffix(, 0)
};

const char standby_sql[] = {
#embed "queries/standby.sql" suffix(, 0)
};

const char hba_sql[] = {
#embed "queries/hba.sql" suffix(, 0)
};

const char dependents_sql[] = {
#embed "queries/dependents.sql" suffix(, 0)
};

const char join_progress_sql[] = {
#embed "queries/join_progress.sql" suffix(, 0)
};

const char report_sql[] = {
#embed "queries/report.sql" suffix(, 0)
};

const char summary_sql[] = {
#embed "queries/summary.sql" suffix(, 0)
};

const char status_sql[] = {
#embed "queries/status.sql" suffix(, 0)
};

const char feeds_sql[] = {
#embed "queries/feeds.sql" suffix(, 0)
};

const char metrics_sql[] = {
#embed "queries/metrics.sql" suffix(, 0)
};

const char conflicts_sql[] = {
#embed "queries/conflicts.sql" suffix(, 0)
};

const char lost_work_sql[] = {
#embed "queries/lost_work.sql" suffix(, 0)
};

const char console_html[] = {
#embed "console/console.html" suffix(, 0)
};

const char console_css[] = {
#embed "console/console.css" suffix(, 0)
};

const char console_js[] = {
#embed "console/console.js" suffix(, 0)
};
