# A custom package path, for a src layout.
inbox: package_path
dialects: [postgresql, sqlite]
package: src/app/app_inbox
python: "3.12"
consumers: [credit, email]
runtime: copy
