/*
 * files.h
 *	  The files of the folders queries and console, as texts in the program.
 */
#ifndef CLI_FILES_H
#define CLI_FILES_H

extern const char check_sql[];
extern const char settings_sql[];
extern const char schema_sql[];
extern const char schema_differences_sql[];
extern const char config_sql[];
extern const char standby_sql[];
extern const char hba_sql[];
extern const char dependents_sql[];
extern const char join_progress_sql[];
extern const char report_sql[];
extern const char summary_sql[];
extern const char status_sql[];
extern const char feeds_sql[];
extern const char metrics_sql[];
extern const char conflicts_sql[];
extern const char lost_work_sql[];

extern const char console_html[];
extern const char console_css[];
extern const char console_js[];

#endif /* CLI_FILES_H */
