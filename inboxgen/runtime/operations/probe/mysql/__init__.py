"""The checks for MySQL, most of which also apply to MariaDB."""
