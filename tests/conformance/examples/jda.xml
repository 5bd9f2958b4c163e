<!-- JDA and its dependencies. packaging/test-deps.sh fetches them with Maven. -->
<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>hearth.tests</groupId>
  <artifactId>jda</artifactId>
  <version>1</version>
  <dependencies>
    <dependency>
      <groupId>net.dv8tion</groupId>
      <artifactId>JDA</artifactId>
      <version>6.5.0</version>
    </dependency>
  </dependencies>
</project>
